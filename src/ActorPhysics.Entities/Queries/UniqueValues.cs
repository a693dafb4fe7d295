using System.IO.Hashing;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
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
                  let later = TryOwnForm(type, index, after) ?? after
                  let value = ValueIn(index.StoredName, later)
                  where value is not null
                  let earlier = TryOwnForm(type, index, before)
                  where !Has(index.StoredName, earlier ?? before, value)
                  select new GainedValue(QueryPlan.OfValuesIn(index, later), value, later, ReplacesUnreadable: earlier is null)];

    public static bool Has(string index, ByteString state, ReadOnlySpan<byte> value) => value.SequenceEqual(ValueIn(index, state));

    /// <summary>Whether the state may have a value that its JSON does not show, because its code rebuilds a member of the index.</summary>
    public static bool MayHide(string index, ByteString state) =>
        !state.IsEmpty
        && new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(state.Span)) }.Has(Meanings.LeftOutMark)
        && SortKeys.MembersOf(index).Any(member => IndexedMember.JsonIn(state.Span, member.Member) is null);

    /// <exception cref="RequestException">A shard did not answer.</exception>
    /// <exception cref="EntityException">A state that this build cannot read may have one of the values.</exception>
    public static async Task<UniqueClaim[]> ClaimAsync(
        EntityCaller caller, EntityType type, ByteString entity, GainedValue[] gained, TimeSpan timeout)
    {
        if (gained is [])
        {
            return [];
        }

        // Two values may share a lock, and its one version must be from before both searches.
        ByteString[] keys = [.. gained.SelectMany(wanted => LocksOf(type, wanted)).Distinct()];
        ulong[] versions = await Task.WhenAll(keys.Select(key => caller.Locks.ReadVersionAsync(key, timeout))).ConfigureAwait(false);
        IEnumerable<Task<UniqueClaim[]>> searches =
            from wanted in gained
            let locks = LocksOf(type, wanted).Select(key => (key, versions[Array.IndexOf(keys, key)]))
            select SearchAsync(caller, type, entity, wanted, [.. locks], timeout);
        return [.. (await Task.WhenAll(searches).ConfigureAwait(false)).SelectMany(claims => claims)];
    }

    public static RefusedException RefusalOf(UniqueClaim taken) => new(taken.Refusal) { Kind = RefusalKind.ValueTaken };

    /// <summary>An outcome that gives a lock a new version.</summary>
    public static Outcome ChangeOfLock() => new() { State = ByteString.CopyFromUtf8("{}") };

    /// <summary>What a transaction needs, beside the commits of the entities, to take these values.</summary>
    public static IEnumerable<TransactionStep> StepsOfLocks(IReadOnlyList<UniqueClaim> claims, Func<ulong> newVersion)
    {
        foreach (UniqueClaim claim in claims.DistinctBy(each => each.Lock))
        {
            yield return EntitySteps.Commit(
                claim.Lock, new Commit { ExpectedVersion = claim.LockVersion, Version = newVersion(), Outcomes = { ChangeOfLock() } });
        }

        foreach (ByteString anchor in claims.Select(claim => claim.TimeAnchor).Where(key => !key.IsEmpty).Distinct())
        {
            yield return EntitySteps.Expect(EntitySteps.CheckOf(anchor, version: 0));
        }
    }

    /// <param name="locks">As they were at some time before this call.</param>
    private static async Task<UniqueClaim[]> SearchAsync(
        EntityCaller caller, EntityType type, ByteString entity, GainedValue wanted, (ByteString Key, ulong Version)[] locks, TimeSpan timeout)
    {
        OrderedIndex index = wanted.Holders.Index;
        var unreadable = new UnreadableHolders(type, entity, wanted);
        var search = new OrderedSearch(caller, type, timeout, unreadable.Examine);
        List<EntityRow> others = await search.FindOthersAsync(wanted.Holders, entity, CancellationToken.None).ConfigureAwait(false);
        unreadable.RequireCertainty(others);
        ShardMap map = await caller.MapAsync(timeout, CancellationToken.None).ConfigureAwait(false);
        return Array.ConvertAll(locks, each => new UniqueClaim
        {
            Index = index.StoredName,
            Value = ByteString.CopyFrom(wanted.Value),
            Lock = each.Key,
            LockVersion = each.Version,
            Holders = { each == locks[0] ? others : [] },
            TimeAnchor = TimeAnchors.Choose(search.ShardTimes, map.Kind, entity, locks[0].Key),
            Refusal = $"Another {type.Name} has the same {string.Join(" and ", index.Members.Select(member => member.Name))}.",
        });
    }

    private static IEnumerable<ByteString> LocksOf(EntityType type, GainedValue wanted) =>
        new[] { LockOf(type, wanted.Value), LockOf(type, WithoutSpelling(wanted)) }.Distinct();

    private static ByteString LockOf(EntityType type, byte[] value) =>
        ByteString.CopyFromUtf8($"$unique/{type.Name}/{XxHash32.HashToUInt32(value) % Locks}");

    /// <summary>The value without what two builds may write differently: names of enums, case, and white space around a string.</summary>
    private static byte[] WithoutSpelling(GainedValue gained) =>
    [
        .. gained.Holders.Equal.Where(value => !value.Member.ValueType.IsEnum).SelectMany(
            value => UnreadableHolders.TextIn(gained.State, value.Member) is { } text
                ? OrderedIndex.KeyOf(value.Member, text.Trim().ToLowerInvariant())
                : value.Key),
    ];

    /// <summary>Null if this build cannot read the state. It then keeps the value that its JSON shows.</summary>
    private static ByteString? TryOwnForm(EntityType type, OrderedIndex index, ByteString state)
    {
        try
        {
            return index.InOwnForm(type, id: "", state);
        }
        catch (EntityException)
        {
            return null;
        }
    }

    /// <summary>The sort key, with the JSON of any string that has no key of its own. Null if the state is exempt.</summary>
    public static byte[]? ValueIn(string index, ByteString state)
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
/// <param name="State">The state that gains it, as this build writes it.</param>
/// <param name="ReplacesUnreadable">Whether this build cannot read the entity's former state, which only an operator can replace.</param>
internal readonly record struct GainedValue(QueryPlan Holders, byte[] Value, ByteString State, bool ReplacesUnreadable);
