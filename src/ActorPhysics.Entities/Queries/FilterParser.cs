using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Entities.Formats;

namespace ActorPhysics.Entities.Queries;

/// <summary>Turns the lambda of a query into a <see cref="Filter"/>. It refuses what an index would answer differently from C#.</summary>
internal static class FilterParser
{
    /// <summary>The values are computed now.</summary>
    /// <exception cref="ArgumentException">No index could answer it.</exception>
    public static Filter Parse(Expression filter, bool isNegated = false)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return filter switch
        {
            BinaryExpression { NodeType: ExpressionType.AndAlso or ExpressionType.OrElse } both => ParseBoth(both, isNegated),
            _ when Operands.IsValue(filter) => (bool)Operands.ValueOf(filter)! != isNegated ? Filter.All : Filter.None,
            UnaryExpression { NodeType: ExpressionType.Not } not => Parse(not.Operand, !isNegated),
            BinaryExpression binary => ParseComparison(binary, isNegated),
            MethodCallExpression { Method.Name: nameof(string.StartsWith) } call when !isNegated => ParsePrefix(call),
            MethodCallExpression { Method.Name: nameof(Enumerable.Contains) } call => ParseContains(call, isNegated),
            MemberExpression { Member.Name: nameof(Nullable<>.HasValue), Expression: { } owner } when IsNullable(owner) =>
                Filter.AllOf(Compare(MemberIn(owner, filter), isNegated ? Comparison.Equal : Comparison.NotEqual, value: null)),
            _ => Filter.AllOf(Compare(MemberIn(filter, filter), Comparison.Equal, !isNegated)),
        };

        static bool IsNullable(Expression owner) => Nullable.GetUnderlyingType(owner.Type) is not null;
    }

    /// <summary>As in C#, the right side is not computed if the left one decides.</summary>
    private static Filter ParseBoth(BinaryExpression both, bool isNegated)
    {
        Filter left = Parse(both.Left, isNegated);
        if (both.NodeType == (isNegated ? ExpressionType.OrElse : ExpressionType.AndAlso))
        {
            return left.Alternatives is [] ? left : left.And(Parse(both.Right, isNegated));
        }

        return left.IsAll ? left : left.Or(Parse(both.Right, isNegated));
    }

    private static Filter ParseComparison(BinaryExpression binary, bool isNegated)
    {
        Comparison comparison = (binary.NodeType, isNegated) switch
        {
            (ExpressionType.Equal, false) or (ExpressionType.NotEqual, true) => Comparison.Equal,
            (ExpressionType.NotEqual, false) or (ExpressionType.Equal, true) => Comparison.NotEqual,
            (ExpressionType.LessThan, false) => Comparison.Less,
            (ExpressionType.LessThanOrEqual, false) => Comparison.LessOrEqual,
            (ExpressionType.GreaterThan, false) => Comparison.Greater,
            (ExpressionType.GreaterThanOrEqual, false) => Comparison.GreaterOrEqual,
            _ => throw Unsupported(isNegated ? Expression.Not(binary) : binary),
        };
        (Expression subject, comparison, object? value) = WithValueLast(binary.Left, comparison, binary.Right, binary);
        return subject is MethodCallExpression call && call.Method.DeclaringType == typeof(string) && value is 0
            ? ParseTextRange(call, comparison)
            : Filter.AllOf(Compare(MemberIn(subject, binary), comparison, value));
    }

    private static Filter ParseTextRange(MethodCallExpression call, Comparison comparison)
    {
        bool isOrdinal = call is { Method.Name: nameof(string.CompareOrdinal), Arguments.Count: 2 }
            || (call is { Method.Name: nameof(string.Compare), Arguments: [_, _, var rule] } && ValueOf(rule, call) is StringComparison.Ordinal);
        if (!isOrdinal)
        {
            throw Unsupported(call, "Select a range of strings with string.CompareOrdinal.");
        }

        (Expression subject, comparison, object? value) = WithValueLast(call.Arguments[0], comparison, call.Arguments[1], call);
        MemberInfo member = MemberIn(subject, call);
        string bound = RequireOrdered(value, call);
        if (bound.AsSpan().ContainsAnyInRange('\uD800', char.MaxValue))
        {
            throw Unsupported(call, "A bound cannot have characters from U+D800 on, which an index orders differently. For a prefix use StartsWith.");
        }

        // Unlike the operators, CompareOrdinal puts null below every value.
        var range = Filter.AllOf(Compare(member, comparison, bound));
        return comparison is Comparison.Less or Comparison.LessOrEqual ? range.Or(Filter.AllOf(Compare(member, Comparison.Equal, null))) : range;
    }

    private static Filter ParsePrefix(MethodCallExpression call)
    {
        MemberInfo member = call.Object?.Type == typeof(string) ? MemberIn(call.Object, call) : throw Unsupported(call);
        object? prefix = call.Arguments.Select(each => ValueOf(each, call)).ToArray() switch
        {
            [char first] => first.ToString(),
            [var text, StringComparison.Ordinal] => text,
            _ => throw Unsupported(call, "Pass StringComparison.Ordinal. To ignore case, store the member in lower case."),
        };
        return Filter.AllOf(Compare(member, Comparison.StartsWith, RequireOrdered(prefix, call)));
    }

    private static Filter ParseContains(MethodCallExpression call, bool isNegated)
    {
        (Expression collection, Expression item) = Operands.OfContains(call) ?? throw Unsupported(call);
        if (Operands.MemberIn(collection) is { } items)
        {
            return isNegated ? throw Unsupported(Expression.Not(call)) : Filter.AllOf(Compare(items, Comparison.HasItem, ValueOf(item, call)));
        }

        MemberInfo member = MemberIn(item, call);
        IEnumerable list = ValueOf(collection, call) as IEnumerable ?? throw Unsupported(call, "The list is null.");
        if (!Operands.ComparesExactly(list, item.Type))
        {
            throw Unsupported(call, "The collection may have a comparer of its own. Copy its values into an array.");
        }

        object?[] values = [.. list.Cast<object?>().Distinct().Take(Filter.MaxRanges + 1)];
        Filter.RequireFewRanges(values.Length);
        if (values.Contains(double.NaN))
        {
            throw Unsupported(call, "The list contains NaN.");
        }

        return isNegated
            ? Filter.AllOf(values.Select(value => Compare(member, Comparison.NotEqual, value)))
            : Filter.AnyOf(values.Select(value => Compare(member, Comparison.Equal, value)));
    }

    private static Condition Compare(MemberInfo member, Comparison comparison, object? value)
    {
        Type type = member is PropertyInfo property ? property.PropertyType : ((FieldInfo)member).FieldType;
        return (comparison, value) switch
        {
            (Comparison.NotEqual, bool flag) when type == typeof(bool) => new Condition(member, Comparison.Equal, !flag),
            (Comparison.NotEqual, _) when UnkeyedValues.Includes(value) =>
                throw Filter.Refusal($"No index can exclude NaN or a string with half a surrogate pair from {member.Name}. Use Scan."),
            _ => new Condition(member, comparison, value),
        };
    }

    private static (Expression Subject, Comparison Comparison, object? Value) WithValueLast(
        Expression left, Comparison comparison, Expression right, Expression whole)
    {
        Comparison mirrored = comparison switch
        {
            Comparison.Less => Comparison.Greater,
            Comparison.LessOrEqual => Comparison.GreaterOrEqual,
            Comparison.Greater => Comparison.Less,
            Comparison.GreaterOrEqual => Comparison.LessOrEqual,
            _ => comparison,
        };
        return Operands.IsValue(left) ? (right, mirrored, Operands.ValueOf(left)) : (left, comparison, ValueOf(right, whole));
    }

    private static string RequireOrdered(object? value, Expression whole) =>
        value is string text && !UnkeyedValues.Includes(text) && Encoding.UTF8.GetByteCount(text) <= SortKeys.OrderedTextBytes
            ? text
            : throw Unsupported(
                whole, $"A prefix or bound is a string of at most {SortKeys.OrderedTextBytes} bytes in UTF-8, without half a surrogate pair.");

    private static MemberInfo MemberIn(Expression part, Expression whole) => Operands.MemberIn(part) ?? throw Unsupported(whole);

    private static object? ValueOf(Expression part, Expression whole) => Operands.IsValue(part) ? Operands.ValueOf(part) : throw Unsupported(whole);

    private static ArgumentException Unsupported(Expression filter) => Unsupported(
        filter,
        "Compare members of the state with values by ==, !=, <, <=, >, >=, StartsWith or Contains, and join those by && or ||. "
        + "Only ==, != and Contains on a list can be negated. Scan takes any other condition.");

    private static ArgumentException Unsupported(Expression filter, string reason) => new($"No index can answer {filter}. {reason}", nameof(filter));
}
