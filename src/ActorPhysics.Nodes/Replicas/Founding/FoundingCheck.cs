using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Nodes.Replicas.Founding;

/// <summary>Compares a group's settings with what a replica's journal says about its founding, before the replica writes or sends anything.</summary>
internal static class FoundingCheck
{
    private const string Remedy =
        "Nothing was changed. These settings are fixed when a group is founded: put them back on every node. To add or remove nodes, keep the "
        + "founders in 'members' and change the membership of the running group (docs/operations/settings.md). If this node founded the group by "
        + "mistake, start it on empty storage.";

    /// <summary>Gives the replica its metadata: the stored one, or a new one for an empty log and for a journal of format version 1.</summary>
    /// <exception cref="UnrecoverableReplicaException">The settings contradict the journal.</exception>
    public static void Apply(RecoveredReplica replica, ReplicaSettings settings, GroupConfiguration founding)
    {
        var wanted = new ReplicaMetadata(founding, settings.Machine.NameWithStorage, settings.Sessions, settings.Options.LeaseDuration, Lineage: default);
        ReplicaMetadata? stored = replica.StoredMetadata;
        bool isEmpty = replica.Log.End == LogIndex.Zero && replica.Damage is null;
        string? conflict = isEmpty ? null : stored is null ? ConflictWithLog(replica, founding) : Conflict(stored, wanted);
        if (conflict is not null)
        {
            throw new UnrecoverableReplicaException($"The settings of group {founding.Group.Value} do not match its data: {conflict}. {Remedy}")
            {
                IsCausedBySettings = true,
            };
        }

        wanted = isEmpty ? wanted : wanted with { Sessions = settings.UnrecordedSessions ?? settings.Sessions };
        replica.Metadata = stored is null ? wanted : isEmpty ? wanted with { Lease = stored.Lease, Lineage = stored.Lineage } : stored;
        replica.SettingsHash = new SettingsHash((uint)GroupFounding.NumberOf(wanted.Machine), (uint)GroupFounding.NumberOf(FoundingText.Of(founding)));
        replica.Log.PinSessionLimits(replica.Metadata.Sessions);
    }

    private static string? Conflict(ReplicaMetadata stored, ReplicaMetadata wanted) => stored.Machine != wanted.Machine
        ? $"it was founded with {MachineName.Parse(stored.Machine).ToSettings()}, and the settings say {MachineName.Parse(wanted.Machine).ToSettings()}"
        : Conflict(stored.Founding, wanted.Founding);

    private static string? Conflict(GroupConfiguration stored, GroupConfiguration wanted)
    {
        (string then, string now) = (FoundingText.Of(stored), FoundingText.Of(wanted));
        return Conflict(stored.Incarnation, wanted) ?? (then == now ? null : $"it was founded with {{ {then} }}, and the settings amount to {{ {now} }}");
    }

    private static string? Conflict(GroupIncarnation stored, GroupConfiguration wanted) =>
        stored == wanted.Incarnation ? null : "it was founded under another name";

    /// <summary>Without stored founders, a snapshot's configuration or the votes of the newest election show who they were.</summary>
    private static string? ConflictWithLog(RecoveredReplica replica, GroupConfiguration founding)
    {
        GroupConfiguration newest = replica.Configuration;
        if (!ReferenceEquals(newest, founding))
        {
            return newest.Epoch == founding.Epoch ? Conflict(newest, founding) : Conflict(newest.Incarnation, founding);
        }

        for (LogIndex index = replica.Log.End; replica.Log.Holds(index); index = index.Previous)
        {
            if (!replica.Log.NeedsLoad(index) && replica.Log[index] is BarrierEntry { Authority: var election })
            {
                return Conflict(election.Incarnation, founding) ?? Conflict(election, founding);
            }
        }

        return null;
    }

    private static string? Conflict(AuthorityEvidence election, GroupConfiguration founding)
    {
        bool fits = election.ConfigEpoch != founding.Epoch
            || (election.Votes.All(vote => founding.Find(vote.Voter) is not null) && AuthorityCertificate.TryProve(election, founding) is not null);
        return fits
            ? null
            : $"its last leader was elected by nodes [{string.Join(", ", election.Votes.Select(vote => vote.Voter.Value).Order())}], "
                + $"which is impossible with {{ {FoundingText.Of(founding)} }}";
    }
}
