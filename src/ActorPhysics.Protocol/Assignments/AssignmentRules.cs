using System.Collections.Immutable;
using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>How the config group decides about assignments. Every result carries the current assignment, so a repeated command learns the outcome of the first.</summary>
internal static class AssignmentRules
{
    public static (ConfigState, ConfigResult) Claim(ConfigState state, ClaimPrimary claim)
    {
        Assignment current = state.AssignmentOf(claim.Group, claim.Incarnation);
        string? refusal = IsForgotten(state, claim.Group) ? $"{claim.Group} is gone"
            : claim.Epoch <= current.Epoch ? $"{claim.Epoch} is taken"
            : !current.IsEligible(claim.Claimant, claim.Tail) ? $"{claim.Claimant} is not in sync"
            : null;
        if (refusal is null && current.Version == 0 && claim.Tail != default)
        {
            // The group was recovered by force. One member of the old incarnation that comes back must not go on alone.
            state = state.Assignments.GetValueOrDefault(claim.Group, []).Aggregate(state, (next, old) => next.With(old with { Version = old.Version + 1, InSync = [] }));
        }

        ImmutableArray<ReplicaId> inSync = current.Version == 0 ? claim.Voters : current.InSync.Remove(claim.Suspect);
        return Decide(state, current, refusal, current with { Epoch = claim.Epoch, Primary = claim.Claimant, InSync = [.. inSync.Union([claim.Claimant]).Order()] });
    }

    public static (ConfigState, ConfigResult) Change(ConfigState state, Assignment next)
    {
        Assignment current = state.AssignmentOf(next.Group, next.Incarnation);
        string? refusal = next.Version != current.Version + 1 ? $"the assignment is at version {current.Version}"
            : current.Version == 0 || !current.Names(next.Primary, next.Epoch) ? $"{next.Primary} is not the primary of {current.Epoch}"
            : !next.InSync.Contains(next.Primary) || next.Floor < current.Floor ? "the primary stays in the set, and the floor never falls"
            : null;
        return Decide(state, current, refusal, next);
    }

    private static (ConfigState, ConfigResult) Decide(ConfigState state, Assignment current, string? refusal, Assignment next)
    {
        if (refusal is not null)
        {
            return (state, ConfigResult.Refused(refusal) with { Assignment = current });
        }

        Assignment decided = next with { Version = current.Version + 1 };
        return (state.With(decided), ConfigResult.Done with { Assignment = decided });
    }

    private static bool IsForgotten(ConfigState state, GroupId group) =>
        group.CompareTo(GroupCharter.FirstMadeGroup) >= 0 && group.CompareTo(state.LastGroup) <= 0 && !state.Groups.ContainsKey(group);
}
