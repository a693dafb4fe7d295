using System.Globalization;
using System.Reflection;
using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>An <see cref="OrderedIndexAttribute"/> of a state.</summary>
internal sealed class OrderedIndex
{
    private const int MaxMembers = 4;

    private OrderedIndex(ValueCodec codec, OrderedIndexAttribute declared)
    {
        if (declared.Members is not { Count: > 0 and <= MaxMembers } names || names.Distinct(StringComparer.Ordinal).Count() < names.Count)
        {
            throw new NotSupportedException($"An ordered index has from 1 to {MaxMembers} different members.");
        }

        Members = [.. names.Select(name => new StateIndex(codec, name, declared))];
        IsUnique = declared.IsUnique;
        StoredName = SortKeys.NameOf(Members.Select(member => (member.Kind, member.StoredName)));
        if (StoredName.Length > EntityRequests.MaxNameBytes)
        {
            throw new NotSupportedException($"The names of an ordered index's members have more than {EntityRequests.MaxNameBytes} characters.");
        }
    }

    public StateIndex[] Members { get; }

    public bool IsUnique { get; }

    public string StoredName { get; }

    /// <exception cref="NotSupportedException">An index cannot be kept.</exception>
    public static OrderedIndex[] Of(ValueCodec codec) =>
    [
        .. codec.Type.GetCustomAttributes<OrderedIndexAttribute>()
            .Select(declared => new OrderedIndex(codec, declared))
            .OrderBy(index => index.StoredName, StringComparer.Ordinal),
    ];

    /// <summary>The <see cref="SortKeys"/> of a value that a query compares with a member.</summary>
    public static byte[] KeyOf(StateIndex member, object? value) => (member.Kind, value) switch
    {
        (_, null) => SortKeys.Null,
        (SortKind.Token, _) => SortKeys.OfText(member.Encode(member.ValueType.IsEnum ? Enum.ToObject(member.ValueType, value) : value)),
        (SortKind.Text, DateOnly date) => SortKeys.OfText(Encoding.UTF8.GetBytes(date.ToString("O", CultureInfo.InvariantCulture))),
        (SortKind.Text, _) => SortKeys.OfText(Encoding.UTF8.GetBytes((string)value)),
        (SortKind.Time, DateTimeOffset time) => SortKeys.OfTicks(time.UtcTicks),
        (SortKind.Time, DateTime time) => SortKeys.OfTicks((time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks),
        (SortKind.Duration, _) => SortKeys.OfTicks(((TimeSpan)value).Ticks),
        (SortKind.Real, _) => SortKeys.OfReal((double)value),
        _ => SortKeys.OfNumber(Convert.ToDecimal(value, CultureInfo.InvariantCulture)),
    };

    /// <summary>Whether the rows of the states with this stamp are right for this build.</summary>
    public bool Trusts(StampRow stamp) => Array.TrueForAll(Members, member => member.Trusts(stamp));

    /// <summary>Returns JSON in which the index's members are as this build would store them.</summary>
    /// <exception cref="EntityException">This build cannot read the state.</exception>
    public ByteString InOwnForm(EntityType type, string id, ByteString state)
    {
        bool isCurrent = state.IsEmpty || (Trusts(new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(state.Span)) }) && Members.All(IsOwn));
        return isCurrent ? state : type.StateCodec.Write(type.Read(id, state)).Json;

        bool IsOwn(StateIndex member) =>
            member.Spellings is null || (EqualValue.In(state, member) is var value && value.Key.AsSpan().SequenceEqual(KeyOf(member, value.Named)));
    }

    public override string ToString() => string.Join(", ", Members.Select(member => member.Name));
}
