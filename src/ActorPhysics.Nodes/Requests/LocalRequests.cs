using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Reads;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>
/// Hands commands and queries straight to a replica, for code that runs beside it. The replica's replies pass through here: those to such requests
/// stop, and all others go on to the router. Each request is answered once, in a later turn. Used on the replica's loop.
/// </summary>
internal sealed class LocalRequests(HostedGroup group) : IRequestReplies, IRunnable, ITimerTarget
{
    private const ulong Source = ReadServer.LocalSource;

    // A replica that fails answers nothing more.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan TimeoutCheck = TimeSpan.FromSeconds(1);

    private readonly IRequestReplies _others = group.GroupLoop is { } loop ? new QueuedReplies(group.Node.Router, loop) : group.Node.Router;
    private readonly ReplicaRequests _door = new(group.Node.Options.Limits.MaxCommandBytes, group.Node.Directory.Knows);
    private readonly Dictionary<ulong, Open> _open = [];
    private readonly Queue<(Action<PeerAnswer> Target, PeerAnswer Answer)> _ended = [];
    private ulong _last;
    private bool _isScheduled;
    private bool _hasTimer;

    private ReplicaActor? Replica => group.Actor is { IsStopped: false } actor ? actor : null;

    public void Command(CommandKind kind, ReadOnlySpan<byte> payload, Action<PeerAnswer> answer)
    {
        RequestToken token = Begin(answer);
        var command = new CommandView { Kind = kind, Payload = payload };
        EndIfRefused(token, Replica is { } replica ? _door.OfferOwnCommand(replica, command, token) : group.RefusalWhileStopped);
    }

    /// <summary>The answer is linearizable.</summary>
    /// <param name="query">Empty to learn only the frontier, which the replica has then applied.</param>
    /// <param name="scope">For a query without a key: the range that the group must own.</param>
    /// <param name="reads">For how many reads it counts.</param>
    public void Query(ReadOnlySpan<byte> query, Action<PeerAnswer> answer, KeyRange? scope = null, uint reads = 1)
    {
        RequestToken token = Begin(answer);
        GroupLoop.TellNode((group.Traffic, reads), static each => each.Traffic.Reads += each.reads);
        EndIfRefused(token, Replica is { } replica ? ReplicaRequests.OfferOwnQuery(replica, query, token, scope) : group.RefusalWhileStopped);
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        if (request.Source != Source)
        {
            _others.Applied(request, outcome, frontier, proof);
        }
        else if (End(request, PeerAnswer.Of(ResponseOutcomes.Answer(default, outcome, frontier), proof)) is { } since)
        {
            TimeSpan took = group.Loop.Now.Since(since);
            GroupLoop.TellNode((group, took), static write => write.group.Node.Writes.Record(write.took, write.group.Traffic));
        }
    }

    public void Served(
        RequestToken request,
        QueryOutcome outcome,
        ReadOnlySpan<byte> answer,
        ConsistencyLevel level,
        Coordinate frontier,
        ulong knownLagEntries,
        ReadOnlyMemory<byte> proof)
    {
        if (request.Source != Source)
        {
            _others.Served(request, outcome, answer, level, frontier, knownLagEntries, proof);
            return;
        }

        End(request, PeerAnswer.Of(ResponseOutcomes.Answer(default, outcome, answer, level, frontier, knownLagEntries), proof));
    }

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
    {
        if (request.Source != Source)
        {
            _others.Refused(request, refusal, leader, detail);
            return;
        }

        (uint retryAfterMs, string reason) = RefusalTerms.Of(refusal, leader, detail);
        var retryAfter = TimeSpan.FromMilliseconds(retryAfterMs);
        End(request, PeerAnswer.Failed(ResponseOutcomes.Of(refusal), reason) with { Leader = leader, RetryAfter = retryAfter });
    }

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) =>
        _others.MembershipChanged(request, coordinate, configuration);

    public void TransferCompleted(RequestToken request, LeaderHint leader) => _others.TransferCompleted(request, leader);

    void IRunnable.Run()
    {
        _isScheduled = false;
        for (int left = _ended.Count; left > 0; left--)
        {
            (Action<PeerAnswer> target, PeerAnswer answer) = _ended.Dequeue();
            target(answer);
        }
    }

    void ITimerTarget.TimerFired(TimerHandle timer, ulong tag)
    {
        _hasTimer = false;
        MonotonicTime now = group.Loop.Now;
        foreach (ulong overdue in _open.Where(each => now.Since(each.Value.Since) >= Timeout).Select(each => each.Key).Order().ToArray())
        {
            End(new RequestToken(Source, overdue), PeerAnswer.Failed(ResponseOutcome.Unknown, "the replica did not answer in time"));
        }

        WatchTimeouts();
    }

    private RequestToken Begin(Action<PeerAnswer> answer)
    {
        _open.Add(++_last, new Open(answer, group.Loop.Now));
        WatchTimeouts();
        return new RequestToken(Source, _last);
    }

    private void WatchTimeouts()
    {
        if (!_hasTimer && _open.Count > 0)
        {
            _hasTimer = true;
            group.Loop.SetTimer(group.Loop.Now + TimeoutCheck, this, tag: 0);
        }
    }

    private void EndIfRefused(RequestToken token, RequestRefusal? refusal)
    {
        if (refusal is not null)
        {
            var retryAfter = TimeSpan.FromMilliseconds(RefusalTerms.RetryAfterMs(refusal));
            var answer = new PeerAnswer(refusal.Outcome, refusal.Result, refusal.Detail);
            End(token, answer with { Leader = refusal.Leader, RetryAfter = retryAfter, Code = refusal.Code });
        }
    }

    /// <returns>When the request began, or null if it had ended before.</returns>
    private MonotonicTime? End(RequestToken token, PeerAnswer answer)
    {
        if (!_open.Remove(token.Request, out Open open))
        {
            return null;
        }

        _ended.Enqueue((open.Answer, answer));
        if (!_isScheduled)
        {
            _isScheduled = true;
            group.Loop.Schedule(this);
        }

        return open.Since;
    }

    private readonly record struct Open(Action<PeerAnswer> Answer, MonotonicTime Since);
}
