using System.IO.Hashing;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Finds out whether a state may take a value of a unique index. The index itself says who has it. Invariant: whoever takes a value reads its lock
/// before that search, and changes the lock in the same transaction as the state. See docs/design/queries.md.
/// </summary>
internal static class UniqueValues
{
    /// <summary>Of a node's search for one value.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    // Builds must agree on it.
    private const uint Locks = 4096;

    /// <summary>The values that the later state has and the earlier one has not.</summary>
    public static GainedValue[] GainedBy(EntityType type, ByteString before, ByteString after) =>
        type.OrderedIndexes is [] || ReferenceEquals(before, after)
            ? []
            : [.. from index in type.OrderedIndexes
                  where index.IsUnique
                  let later = InOwnForm(type, index, after)
                  let value = ValueIn(index.StoredName, later)
                  where value is not null && !Has(index.StoredName, InOwnForm(type, index, before), value)
                  select new GainedValue(QueryPlan.OfValuesIn(index, later), value)];

    public static bool Has(string index, ByteString state, ReadOnlySpan<byte> value) => value.SequenceEqual(ValueIn(index, state));

    /// <summary>Whether the state may have a value that its JSON does not show, because its code rebuilds a member of the index.</summary>
    public static bool MayHide(string index, ByteString state) =>
        !state.IsEmpty
        && new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(state.Span)) }.Has(Meanings.LeftOutMark)
        && SortKeys.MembersOf(index).Any(member => IndexedMember.JsonIn(state.Span, member.Member) is null);

    /// <exception cref="RequestException">A shard did not answer.</exception>
    public static async Task<UniqueClaim[]> ClaimAsync(
        EntityCaller caller, EntityType type, ByteString entity, GainedValue[] gained, TimeSpan timeout)
    {
        List<UniqueClaim> claims = [];
        foreach ((QueryPlan holders, byte[] value) in gained)
        {
            OrderedIndex index = holders.Index;
            var lockKey = ByteString.CopyFromUtf8($"$unique/{type.Name}/{XxHash32.HashToUInt32(value) % Locks}");
            EntityRow lockRow = await caller.LoadAsync(lockKey, timeout, CancellationToken.None).ConfigureAwait(false);

            // A state that this build cannot read keeps the value that its JSON shows.
            var search = new OrderedSearch(caller, type, timeout, static (row, _) => row.State);
            List<EntityRow> others = await search.FindOthersAsync(holders, entity, CancellationToken.None).ConfigureAwait(false);
            ShardMap map = await caller.MapAsync(timeout, CancellationToken.None).ConfigureAwait(false);
            claims.Add(new UniqueClaim
            {
                Index = index.StoredName,
                Value = ByteString.CopyFrom(value),
                Lock = lockKey,
                LockVersion = lockRow.Version,
                Holders = { others },
                TimeAnchor = TimeAnchors.Choose(search.ShardTimes, map.Kind, entity, lockKey),
                Refusal = $"{StartOfRefusal(type.Name)}{string.Join(" and ", index.Members.Select(member => member.Name))}.",
            });
        }

        return [.. claims];
    }

    /// <summary>Whether a change of the entity was refused because another one has its value.</summary>
    public static bool IsTaken(RefusedException refusal, ByteString entity) =>
        refusal.Message.StartsWith(StartOfRefusal(entity.ToStringUtf8().Split('/')[0]), StringComparison.Ordinal);

    /// <summary>An outcome that gives a lock a new version.</summary>
    public static Outcome ChangeOfLock() => new() { State = ByteString.CopyFromUtf8("{}") };

    /// <summary>What a transaction needs, beside the commits of the entities, to take these values.</summary>
    public static IEnumerable<TransactionStep> StepsOfLocks(IReadOnlyList<UniqueClaim> claims, Func<ulong> newVersion)
    {
        foreach (UniqueClaim claim in claims.DistinctBy(each => each.Lock))
        {
            yield return StepOf(
                claim.Lock, new Commit { ExpectedVersion = claim.LockVersion, Version = newVersion(), Outcomes = { ChangeOfLock() } });
        }

        foreach (ByteString anchor in claims.Select(claim => claim.TimeAnchor).Where(key => !key.IsEmpty).Distinct())
        {
            yield return EntityCopy.ExpectVersion(anchor, version: 0);
        }
    }

    public static TransactionStep StepOf(ByteString key, Commit commit) =>
        TransactionStep.Do(EntityRequests.Name, key.Memory, EntityRequests.Encode(new EntityRequest { Key = key, Commit = commit }));

    private static string StartOfRefusal(string type) => $"Another {type} has the same ";

    /// <summary>A state that this build cannot read keeps the value that its JSON shows.</summary>
    private static ByteString InOwnForm(EntityType type, OrderedIndex index, ByteString state)
    {
        try
        {
            return index.InOwnForm(type, id: "", state);
        }
        catch (EntityException)
        {
            return state;
        }
    }

    /// <summary>The sort key, with the JSON of any string that has no key of its own. Null if the state is exempt.</summary>
    private static byte[]? ValueIn(string index, ByteString state)
    {
        byte[] value = [];
        foreach ((SortKind kind, string member) in SortKeys.MembersOf(index))
        {
            byte[] key = EqualValue.KeyIn(state, kind, member);
            if (key.AsSpan().SequenceEqual(SortKeys.Null))
            {
                if (kind != SortKind.Text || UnkeyedValues.JsonIn(state, kind, member) is not { } json)
                {
                    return null;
                }

                key = [.. key, .. SortKeys.OfText(Encoding.UTF8.GetBytes(json))];
            }

            value = [.. value, .. key];
        }

        return value;
    }
}

/// <param name="Holders">Finds the states that have the value.</param>
internal readonly record struct GainedValue(QueryPlan Holders, byte[] Value);
