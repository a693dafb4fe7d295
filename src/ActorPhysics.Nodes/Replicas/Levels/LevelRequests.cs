using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>
/// A node's handler of the levels that need no leader: causal, bounded and quorum reads, and weak writes. It also checks and issues causal
/// tokens. See docs/design/levels.md. Used on the loop.
/// </summary>
internal sealed class LevelRequests(LevelHost host)
{
    /// <summary>The level of a strong read that has no query and is made for its certificate.</summary>
    public const ConsistencyLevel CertificateOnly = ConsistencyLevel.None;

    private const int MaxRenewalsPerInterval = 16;
    private const ulong RecentWriteMs = 2000;
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(10);

    private readonly WeakWrites _weakWrites = new(host);
    private readonly Dictionary<RequestToken, ReplicaActor> _inSession = [];
    private MonotonicTime _intervalEnd;
    private MonotonicTime _nextSweep;
    private int _renewals;

    /// <summary>Whether <see cref="TryTake"/> would neither take nor remember the request.</summary>
    public static bool Ignores(in ClientRequest request) => request.Token.IsEmpty && request.Kind != RequestKind.WeakWrite && !IsLocalRead(request, out _);

    /// <summary>Takes a request, which is then answered through the host. False if it is for the replica's log or another level.</summary>
    /// <param name="refusal">Set if the request's token is refused. The caller then answers.</param>
    public bool TryTake(ReplicaActor replica, in ClientRequest request, RequestToken id, out RequestRefusal? refusal)
    {
        refusal = null;
        CausalToken? token = null;
        if (!request.Token.IsEmpty
            && (!CausalToken.TryDecode(request.Token, host.Cluster, out token, out string? reason) || (reason = TokenRules.Objection(token, replica)) is not null))
        {
            refusal = new RequestRefusal(ResponseOutcome.BadRequest, reason);
            return true;
        }

        if (request.Kind == RequestKind.WeakWrite)
        {
            _weakWrites.Stage(replica, request.Operation, id);
            return true;
        }

        if (IsLocalRead(request, out ReadOperation read))
        {
            ReadsOf(replica).Add(id, read, token, request.PatienceMs);
            return true;
        }

        if (token is not null)
        {
            ForgetUnanswered();
            _inSession[id] = replica;
        }

        return false;
    }

    /// <summary>Answers <see cref="RequestKind.WeakWriteQuery"/>, which needs no replica on this node.</summary>
    public void QueryWeakWrite(ReadOnlySpan<byte> operation, RequestToken id) => _weakWrites.Query(operation, id);

    /// <summary>The token for the answer to a request that went to <see cref="ReplicaRequests"/>; empty outside a session.</summary>
    public ReadOnlySpan<byte> TokenFor(RequestToken id) =>
        _inSession.Count > 0 && _inSession.TryGetValue(id, out ReplicaActor? replica) ? TokenRules.Issue(host.Cluster, replica).Bytes : default;

    /// <summary>Whether <see cref="TokenFor"/> would read a replica's state.</summary>
    public bool IsInSession(RequestToken id) => _inSession.Count > 0 && _inSession.ContainsKey(id);

    /// <summary>Such a request has ended.</summary>
    public void Forget(RequestToken id)
    {
        if (_inSession.Count > 0)
        {
            _inSession.Remove(id);
        }
    }

    /// <summary>
    /// Renews the freshness proof of a group that is being written, so that a replica has one when it is cut off. Idle groups stay quiescent,
    /// also while they replay their logs.
    /// </summary>
    public void OnCommandsApplied(ReplicaActor replica)
    {
        if (host.Loop.Now >= _intervalEnd)
        {
            (_intervalEnd, _renewals) = (host.Loop.Now + FreshnessProof.RenewalInterval, 0);
        }

        ReplicaEngine engine = replica.Engine;
        if (_renewals < MaxRenewalsPerInterval && engine.LocalReads is not { Proof.IsRenewalDue: false } && engine.State.Machine is not ConfigMachine
            && engine.Ports.Clock.WallTime.MillisecondsSince(engine.State.Time) < RecentWriteMs)
        {
            _renewals++;
            host.After(TimeSpan.Zero, ReadsOf(replica).Proof.Renew);
        }
    }

    private static bool IsLocalRead(scoped in ClientRequest request, out ReadOperation read)
    {
        read = default;
        return request.Kind == RequestKind.Read && ReadOperation.TryRead(request.Operation, out read)
            && read.Level is ConsistencyLevel.Causal or ConsistencyLevel.BoundedStaleness or ConsistencyLevel.QuorumRead;
    }

    // A replica that fails does not answer its requests.
    private void ForgetUnanswered()
    {
        if (host.Loop.Now >= _nextSweep)
        {
            _nextSweep = host.Loop.Now + SweepInterval;
            foreach (RequestToken id in _inSession.Where(each => each.Value.IsStopped).Select(each => each.Key).ToArray())
            {
                _inSession.Remove(id);
            }
        }
    }

    private LocalReads ReadsOf(ReplicaActor replica) => replica.Engine.LocalReads ??= new LocalReads(replica, host);
}
