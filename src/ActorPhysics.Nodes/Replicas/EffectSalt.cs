using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Decides when a leader logs the random number that makes its group's idempotency keys unique. Each run of a replica
/// has its own, because a copy of a disk repeats everything else that a key consists of. See docs/design/outbox.md.
/// </summary>
internal sealed class EffectSalt(ReplicaEngine engine, ReplicaId self, ulong randomSeed)
{
    private readonly ulong _salt = randomSeed | 1;

    // The last report of each replica, also before a lost connection.
    private readonly Dictionary<ReplicaId, HostReport> _reports = new()
    {
        [self] = new HostReport { TakesEffectSalt = true, RenewsEffectSalt = true },
    };

    /// <summary>Whether the group's machine can emit effects at all.</summary>
    public bool HasEffects { get; } = engine.State.Queues.CanHaveEffects;

    public void Hear(ReplicaId peer, HostReport report) => _reports[peer] = report;

    /// <summary>Adds this run's salt, unless the group has it, needs none, or cannot take it yet.</summary>
    public CommandView AddTo(CommandView command)
    {
        OutboxState outbox = engine.State.Outbox;
        CommandView plain = command with { EffectSalt = 0, RenewsSalt = false };
        if (!HasEffects || (outbox.RunSalts is [.., var last] && last.Value == _salt))
        {
            return plain;
        }

        // Every member can apply what the group has logged before, so one that is down does not delay a renewal.
        if (!outbox.RunSalts.IsEmpty || AllTake(static report => report.RenewsEffectSalt))
        {
            return plain with { EffectSalt = _salt, RenewsSalt = true };
        }

        bool takesFirst = outbox.Salt is null && AllTake(static report => report.TakesEffectSalt);
        return takesFirst ? plain with { EffectSalt = _salt } : plain;
    }

    private bool AllTake(Func<HostReport, bool> takesSalt)
    {
        GroupConfiguration configuration = engine.Configurations.Newest;
        bool isAnyUnheard = false;
        foreach (Member member in configuration.Members)
        {
            if (!_reports.TryGetValue(member.Replica, out HostReport report))
            {
                isAnyUnheard = true;
            }
            else if (!takesSalt(report))
            {
                return false;
            }
        }

        // A new group must not hand out another cluster's keys merely because one of its founders is late.
        QuorumSystem quorums = configuration.Quorums;
        return !isAnyUnheard || (HasHadNoCommand() && quorums.IsElectionQuorum(quorums.SetOf([.. _reports.Keys])));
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
