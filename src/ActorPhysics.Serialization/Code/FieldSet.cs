using System.Numerics;
using System.Reflection;

namespace ActorPhysics.Serialization.Code;

/// <summary>Fields by their number in a <see cref="FieldNumbers"/>. <c>default</c> is empty.</summary>
internal readonly record struct FieldSet(BigInteger Bits)
{
    /// <summary>No field: stands for the arguments of the method that is inspected.</summary>
    public static FieldSet Arguments => new(BigInteger.One);

    /// <summary>No field: stands for the command's place and time.</summary>
    public static FieldSet Context => new(2);

    public bool IsEmpty => Bits.IsZero;

    public static FieldSet operator |(FieldSet left, FieldSet right) => new(left.Bits | right.Bits);

    public static FieldSet operator &(FieldSet left, FieldSet right) => new(left.Bits & right.Bits);

    public static FieldSet operator -(FieldSet left, FieldSet right) => new(left.Bits & ~right.Bits);

    public bool Overlaps(FieldSet other) => !(this & other).IsEmpty;
}

/// <summary>Numbers the fields that one machine's code uses.</summary>
internal sealed class FieldNumbers
{
    private readonly Dictionary<FieldInfo, FieldSet> _sets = [];

    public IEnumerable<FieldInfo> All => _sets.Keys;

    public FieldSet Of(FieldInfo field) => _sets.TryGetValue(field, out FieldSet set) ? set : _sets[field] = new FieldSet(BigInteger.One << (_sets.Count + 2));

    public FieldSet Of(IEnumerable<FieldInfo> fields) => fields.Aggregate(default(FieldSet), (set, field) => set | Of(field));
}
