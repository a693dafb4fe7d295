using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Levels;

/// <summary>
/// A replica's newest read certificate, with the time at which it asked for it. The replica has applied every write that was acknowledged before that time.
/// </summary>
/// <param name="renewed">Called when there is a newer one.</param>
internal sealed class FreshnessProof(ReplicaActor replica, LevelHost host, Action renewed)
{
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private MonotonicTime? _asOf;
    private MonotonicTime _renewAt;
    private bool _isRenewing;

    /// <summary>Encoded; empty before the first.</summary>
    public ReadOnlyMemory<byte> Certificate { get; private set; }

    /// <summary>How many proofs were asked for.</summary>
    public long Requested { get; private set; }

    /// <summary>Which of them this is.</summary>
    public long Number { get; private set; }

    public bool IsRenewalDue => host.Loop.Now >= _renewAt;

    /// <summary>The proof's age at some time, at worst, given that the clock may run slow. Zero if it was asked for later, null if there is none.</summary>
    public TimeSpan? AgeAt(MonotonicTime time) =>
        _asOf is { } asOf ? time.Since(asOf) * (1e6 / Math.Max(1, 1e6 - replica.Engine.Stepper.ClockDrift.PartsPerMillion)) : null;

    /// <summary>Whether the proof was asked for after some time, so that a read that arrived then is linearizable.</summary>
    public bool IsAfter(MonotonicTime time) => _asOf > time;

    /// <summary>Asks for a new proof, unless that is under way.</summary>
    public void Renew()
    {
        if (_isRenewing || replica.IsStopped)
        {
            return;
        }

        MonotonicTime asked = replica.Engine.Ports.Clock.Now;
        Requested++;
        (_isRenewing, _renewAt) = (true, host.Loop.Now + RenewalInterval);
        host.Requests.Ask(host.Node, replica.Group, RequestKind.ReadPosition, ReplicaPosition.CertifiedRequest, Timeout, answer =>
        {
            _isRenewing = false;
            if (answer.IsDone)
            {
                (_asOf, Certificate) = (asked, answer.Proof);
                Number = Requested;
                renewed();
            }
        });
    }
}
