using System.Collections;
using System.Globalization;
using System.Reflection;

namespace ActorPhysics.Entities.Queries;

internal enum Comparison
{
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    StartsWith,

    /// <summary>The member is a collection, and the value is one of its items.</summary>
    HasItem,
}

/// <summary>One comparison of a state's member with a value. Invariant: it holds for exactly the states that an index finds for it.</summary>
internal sealed record Condition(MemberInfo Declaration, Comparison Comparison, object? Value)
{
    public string Member => Declaration.Name;

    /// <summary>Whether it takes one value out of a range.</summary>
    public bool IsExclusion => Comparison == Comparison.NotEqual && Value is not null;

    public object? MemberOf(object state) =>
        Declaration is PropertyInfo property ? property.GetValue(state) : ((FieldInfo)Declaration).GetValue(state);

    public bool HoldsIn(object state) => HoldsFor(MemberOf(state));

    public bool HoldsFor(object? member) => Comparison switch
    {
        Comparison.Equal => IsValue(member),
        Comparison.NotEqual => !IsValue(member),
        Comparison.Less => CompareWithValue(member) < 0,
        Comparison.LessOrEqual => CompareWithValue(member) <= 0,
        Comparison.Greater => CompareWithValue(member) > 0,
        Comparison.GreaterOrEqual => CompareWithValue(member) >= 0,
        Comparison.StartsWith => member is string text && text.StartsWith((string)Value!, StringComparison.Ordinal),
        _ => member is IEnumerable items && items.Cast<object?>().Any(IsValue),
    };

    public bool IsValue(object? other) => other is not double.NaN && Equals(Normalize(other), Normalize(Value));

    /// <summary>The compiler widens enums and whole numbers, and an index compares times by their instant.</summary>
    private static object? Normalize(object? value) => value switch
    {
        DateTime { Kind: DateTimeKind.Local } time => time.ToUniversalTime(),
        _ when Convert.GetTypeCode(value) is >= TypeCode.SByte and <= TypeCode.UInt64 => Convert.ToDecimal(value, CultureInfo.InvariantCulture),
        _ => value,
    };

    /// <summary>Null if the two have no order.</summary>
    private int? CompareWithValue(object? member) => (member, Value) switch
    {
        (null or double.NaN, _) or (_, null or double.NaN) => null,
        (string text, string bound) => string.CompareOrdinal(text, bound),
        _ => Comparer.DefaultInvariant.Compare(Normalize(member), Normalize(Value)),
    };
}
