using ActorPhysics.Client;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Says what a repair would do to unique values, so that an import can order its lines, and commit some together.</summary>
internal static class RepairPlans
{
    // What a transaction's step takes beside its commit, with room for a key.
    private const int StepBytes = 96;

    /// <param name="batch">The repair is its first call.</param>
    /// <param name="outcome">It has a state, or puts the entity back to none.</param>
    /// <exception cref="RequestException">A shard did not answer.</exception>
    public static async Task<RepairPlan> MakeAsync(EntityRuntime runtime, Batch batch, Outcome outcome, bool withCommit)
    {
        EntityType type = batch.Type!;
        ByteString key = batch.Owner.Key;
        ByteString before = batch.State.Bytes;
        GainedValue[] gained = UniqueValues.GainedBy(type, before, outcome.State);
        GainedValue[] freed = UniqueValues.GainedBy(type, outcome.State, before);
        UniqueClaim[] claims = await runtime.Claims.ClaimAsync(type, key, gained).ConfigureAwait(false);
        foreach (EntityRow holder in claims.SelectMany(claim => claim.Holders))
        {
            holder.State = ByteString.Empty;
        }

        var commit = new Commit(batch.Commit) { Version = runtime.NewVersion(), Outcomes = { new Outcome(outcome) { Reply = null } } };
        commit.Outcomes[0].FitTo(batch.MachineVersion, before);
        return new RepairPlan
        {
            Commit = withCommit ? commit : null,
            Bytes = commit.CalculateSize() + (2 * key.Length) + (StepBytes * (1 + claims.Length)),
            Claims = { claims },
            Freed = { freed.Select(each => new UniqueClaim { Index = each.Holders.Index.StoredName, Value = ByteString.CopyFrom(each.Value) }) },
        };
    }
}
