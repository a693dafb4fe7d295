using System.Buffers.Text;
using System.Collections.Immutable;
using System.IO.Hashing;
using System.Reflection;
using System.Text;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Sorts the matches of a scan by a member without an index, into the order that an index would give.
/// </summary>
internal sealed class ScanOrder
{
    private readonly EntityType _type;
    private readonly StateIndex _member;
    private readonly Condition _access;
    private readonly bool _isDescending;

    // Begins each token.
    private readonly byte[] _mark;

    /// <exception cref="ArgumentException">The member has no order.</exception>
    public ScanOrder(EntityType type, MemberInfo member, bool isDescending)
    {
        try
        {
            _member = new StateIndex(type.StateCodec, member.Name, new OrderedIndexAttribute(member.Name));
        }
        catch (NotSupportedException unsorted)
        {
            throw Filter.Refusal($"{unsorted.Message} To sort by it, use LINQ's OrderBy after ReadAllAsync.");
        }

        QueryPlan.RequireOrder(_member);
        _type = type;
        _access = new Condition(member, Comparison.Equal, Value: null);
        _isDescending = isDescending;
        _mark = XxHash32.Hash(Encoding.UTF8.GetBytes($"scan {type.Name} {member.Name} {isDescending}"));
    }

    /// <summary>It keeps only the page in memory.</summary>
    public async Task<EntityPage<TState>> ReadPageAsync<TState>(
        IAsyncEnumerable<KeyValuePair<string, TState>> matches, string? page, int limit)
        where TState : class
    {
        ByteString after = string.IsNullOrEmpty(page) ? ByteString.Empty : PositionIn(page);
        var first = new SortedList<ByteString, KeyValuePair<string, TState>>(EntityScan.KeyOrder);
        bool hasMore = false;
        ImmutableHashSet<UInt128>.Builder met = MetEntities.Before(page);
        await foreach (KeyValuePair<string, TState> match in matches.ConfigureAwait(false))
        {
            ByteString position = PositionOf(match.Key, match.Value);
            if (EntityScan.KeyOrder.Compare(position, after) > 0 && !met.Contains(HashOf(match.Key)))
            {
                first[position] = match;
            }

            if (first.Count > limit)
            {
                first.RemoveAt(limit);
                hasMore = true;
            }
        }

        string? next = hasMore ? Base64Url.EncodeToString([.. _mark, .. first.GetKeyAtIndex(limit - 1).Span]) : null;
        if (next is not null)
        {
            met.UnionWith(first.Values.Select(match => HashOf(match.Key)));
            MetEntities.Attach(next, met);
        }

        return new EntityPage<TState>(
            new OrderedDictionary<string, TState>(first.Values, StringComparer.Ordinal), next);
    }

    public IAsyncEnumerable<KeyValuePair<string, TState>> Sort<TState>(
        IAsyncEnumerable<KeyValuePair<string, TState>> matches)
        where TState : class => matches.OrderBy(match => PositionOf(match.Key, match.Value), EntityScan.KeyOrder);

    private UInt128 HashOf(string id) => MetEntities.HashOf(_type.KeyOf(id));

    private ByteString PositionOf(string id, object state)
    {
        object? value = _access.MemberOf(state);
        byte[] key = UnkeyedValues.Includes(value) ? SortKeys.Null : OrderedIndex.KeyOf(_member, value);
        return ByteString.CopyFrom(SortKeys.PositionOf(key, _type.KeyOf(id).Span, _isDescending));
    }

    private ByteString PositionIn(string page) =>
        Base64Url.IsValid(page) && Base64Url.DecodeFromChars(page) is var token && token.AsSpan().StartsWith(_mark)
            ? ByteString.CopyFrom(token.AsSpan(_mark.Length))
            : throw QueryUnion.WrongToken();
}
