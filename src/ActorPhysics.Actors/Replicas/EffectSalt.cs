using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Actors.Replicas;

/// <summary>Decides when a leader logs the random number that makes its group's idempotency keys unique. See docs/design/outbox.md.</summary>
internal sealed class EffectSalt(ReplicaEngine engine, ReplicaId self, ulong randomSeed)
{
    // Whether each replica can apply a salt, by its last report, also before a lost connection.
    private readonly Dictionary<ReplicaId, bool> _takesSalt = new() { [self] = true };

    /// <summary>Whether the group's machine can emit effects at all.</summary>
    public bool HasEffects { get; } = engine.State.Queues.CanHaveEffects;

    public void Hear(ReplicaId peer, HostReport report) => _takesSalt[peer] = report.TakesEffectSalt;

    /// <summary>Returns 0 if the group needs no salt, or cannot take one yet.</summary>
    public ulong ForNextCommand() => HasEffects && engine.State.Outbox.Salt is null && MayLog() ? randomSeed | 1 : 0;

    private bool MayLog()
    {
        GroupConfiguration configuration = engine.Configurations.Newest;
        bool isAnyUnheard = false;
        foreach (Member member in configuration.Members)
        {
            if (!_takesSalt.TryGetValue(member.Replica, out bool takesSalt))
            {
                isAnyUnheard = true;
            }
            else if (!takesSalt)
            {
                return false;
            }
        }

        // A new group must not hand out another cluster's keys merely because one of its founders is late.
        return !isAnyUnheard || (HasHadNoCommand() && configuration.Quorums.IsElectionQuorum(configuration.Quorums.SetOf([.. _takesSalt.Keys])));
    }

    private bool HasHadNoCommand()
    {
        if (engine.State.Time != default)
        {
            return false;
        }

        HistoryLog log = engine.Log;
        for (LogIndex index = engine.State.Applied.Index.Next; index <= log.End; index = index.Next)
        {
            if (!log.Holds(index) || log.NeedsLoad(index) || log[index] is CommandEntry)
            {
                return false;
            }
        }

        return true;
    }
}
