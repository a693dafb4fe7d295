using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Bft;

/// <summary>Sends one batch to all members until f + 1 agree. Each attempt is signed anew, so none depends on a member's cache of replies.</summary>
internal sealed class BatchCall(ClientCore core, GroupKeys keys, MemberLinks members, Func<LogTime, SignedRequest> sign)
{
    private const int MaxPauseFactor = 4;
    private static readonly TimeSpan AttemptLifetime = TimeSpan.FromSeconds(20);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _ended = new();
    private readonly Dictionary<NodeId, RequestRefusedException> _refusals = [];
    private readonly List<RequestId> _sent = [];
    private volatile string _trouble = "";

    public SignedReply? Reply { get; private set; }

    /// <summary>Set when f + 1 members have refused the batch. Refusals are unsigned, so they end the wait and prove nothing.</summary>
    public RequestRefusedException? Refusal { get; private set; }

    private BftGroup Group => keys.Rules;

    public static SignedRequest Sign(ClientCore core, GroupCredentials credentials, LogTime now, byte[][] operations) =>
        core.Runtime.Sign(credentials, now, BftCodec.EncodeBatch(core.Runtime.NextId(), operations));

    /// <param name="isAwaited">Is told why there is no result yet, and says whether to go on.</param>
    public async Task RunAsync(Func<string, bool> isAwaited)
    {
        int attempt = 0;
        do
        {
            var now = new LogTime((ulong)Math.Max(0, core.Options.Clock.GetUtcNow().ToUnixTimeMilliseconds()));
            SignedRequest request = sign(now);
            (byte[] packet, var tally) = (BftCodec.Encode(new BftMessage.Request(request)), new ReplyTally(Group, request));
            members.ForEach(connection => _ = AskAsync(connection, packet, tally), isRetry: attempt++ > 0);
            TimeSpan pause = TimeLimit.ForTimer(core.Options.AttemptTimeout * Math.Min(attempt, MaxPauseFactor));
            await _ended.Task.WaitAsync(pause, core.Options.Clock, core.Closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (!_ended.Task.IsCompleted && isAwaited(
            $"The Byzantine group gave no {Group.WeakQuorumSize} matching signed replies; it needs {Group.QuorumSize} of its {Group.Members.Length} members. {_trouble}"));

        _ended.TrySetResult();
        Abandon();
    }

    private async Task AskAsync(NodeConnection connection, byte[] packet, ReplyTally tally)
    {
        try
        {
            if (_ended.Task.IsCompleted)
            {
                return;
            }

            PendingRequest request = core.Rent();
            (request.Kind, request.Group, request.Payload, request.Deadline) = (RequestKind.Byzantine, Group.Id, packet, core.Now + AttemptLifetime);
            request.ContinueInline();
            ValueTask<Reply<ReadOnlyMemory<byte>>> answer = core.SubmitTo(connection, request);
            lock (core.Gate)
            {
                _sent.Add(request.AttemptId);
            }

            ReadOnlyMemory<byte> reply = (await answer.ConfigureAwait(false)).Result;
            lock (_gate)
            {
                tally.Adopt(Group);
                SignedReply? agreed = Reply ?? tally.Add(reply.Span);
                keys.Learn(tally.Group);
                Reply = agreed;
            }
        }
        catch (Exception trouble) when (trouble is RequestException or ObjectDisposedException)
        {
            Note(connection.Node, trouble);
        }

        if (Reply is not null || Refusal is not null)
        {
            _ended.TrySetResult();
        }
    }

    private void Note(NodeId member, Exception trouble)
    {
        _trouble = trouble.Message;
        if (trouble is RequestRefusedException { Outcome: ResponseOutcome.NotAuthorized or ResponseOutcome.BadRequest or ResponseOutcome.TooLarge or ResponseOutcome.ResultTooLarge } refusal
            && Group.Members.Contains(member))
        {
            lock (_gate)
            {
                _refusals[member] = refusal;
                Refusal ??= _refusals.Values.Count(other => other.Outcome == refusal.Outcome) >= Group.WeakQuorumSize ? refusal : null;
            }
        }
    }

    /// <summary>Stops waiting for the other members. A silent one would otherwise fill the client's table.</summary>
    private void Abandon()
    {
        List<PendingRequest> open;
        lock (core.Gate)
        {
            open = [.. _sent.Select(core.Pending.Find).OfType<PendingRequest>()];
            open.ForEach(core.Remove);
        }

        ClientCore.Complete(open);
    }
}
