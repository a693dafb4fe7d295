using System.Collections;
using System.Linq.Expressions;
using System.Reflection;

namespace ActorPhysics.Entities.Queries;

/// <summary>Recognizes the members, values and collections in the lambda of a query.</summary>
internal static class Operands
{
    /// <summary>The state's member that the expression reads; null if it does anything else.</summary>
    public static MemberInfo? MemberIn(Expression expression) => expression switch
    {
        MemberExpression { Expression: ParameterExpression } access => access.Member,
        UnaryExpression { NodeType: ExpressionType.Convert } conversion when KeepsValue(conversion.Operand.Type, conversion.Type) =>
            MemberIn(conversion.Operand),
        _ => null,
    };

    /// <summary>Whether it does not depend on the state.</summary>
    public static bool IsValue(Expression expression)
    {
        var finder = new ParameterFinder();
        finder.Visit(expression);
        return !finder.HasFound;
    }

    public static object? ValueOf(Expression value) =>
        Expression.Lambda<Func<object?>>(Expression.Convert(value, typeof(object))).Compile(preferInterpretation: !SpanFinder.IsIn(value))();

    /// <summary>Null unless the method is .NET's own search for an item, without a comparer.</summary>
    public static (Expression Collection, Expression Item)? OfContains(MethodCallExpression call)
    {
        Type? owner = call.Method.DeclaringType;
        if (call is { Object: { } collection, Arguments: [var item] })
        {
            return owner?.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true ? (collection, item) : null;
        }

        bool isKnown = owner == typeof(Enumerable) || owner == typeof(MemoryExtensions);
        return isKnown && call.Arguments is [_, _] or [_, _, ConstantExpression { Value: null }] && WithoutSpan(call.Arguments[0]) is { } source
            ? (source, call.Arguments[1])
            : null;
    }

    /// <summary>Whether a collection is known to contain only what equals one of its items. A dictionary's keys hide their comparer.</summary>
    public static bool ComparesExactly(IEnumerable items, Type item) => ComparerOf(items) is null
        ? items is IList || !typeof(ICollection<>).MakeGenericType(item).IsInstanceOfType(items) || items.GetType().Namespace == "System.Linq"
        : !HasOwnComparer(items, item);

    public static bool HasOwnComparer(IEnumerable items, Type item)
    {
        // The default order of strings is that of the culture.
        object?[] exact =
            [null, DefaultOf(typeof(EqualityComparer<>)), item == typeof(string) ? StringComparer.Ordinal : DefaultOf(typeof(Comparer<>))];
        return !exact.Contains(ComparerOf(items));

        object? DefaultOf(Type comparer) => comparer.MakeGenericType(item).GetProperty(nameof(Comparer.Default))!.GetValue(null);
    }

    private static object? ComparerOf(IEnumerable items) =>
        (items.GetType().GetProperty("Comparer") ?? items.GetType().GetProperty("KeyComparer"))?.GetValue(items);

    /// <summary>C# 14 passes an array as a span. Null for any other span.</summary>
    private static Expression? WithoutSpan(Expression collection) => collection switch
    {
        UnaryExpression { NodeType: ExpressionType.Convert, Operand: { Type.IsArray: true } array } => WithoutSpan(array),
        { Type.IsByRefLike: false } => collection,
        MethodCallExpression { Method.Name: "op_Implicit", Arguments: [{ Type.IsArray: true } array] } => WithoutSpan(array),
        _ => null,
    };

    /// <summary>The compiler boxes members, lifts them to nullable, and widens enums and whole numbers.</summary>
    private static bool KeepsValue(Type from, Type to)
    {
        from = Nullable.GetUnderlyingType(from) ?? from;
        to = Nullable.GetUnderlyingType(to) ?? to;
        TypeCode source = Type.GetTypeCode(from);
        TypeCode target = Type.GetTypeCode(to);
        bool isWidened = source is >= TypeCode.SByte and <= TypeCode.UInt64 && target >= source
            && target is TypeCode.Int32 or TypeCode.Int64 or TypeCode.Decimal;
        return from == to || to == typeof(object) || (from.IsEnum && source == target) || isWidened;
    }

    /// <summary>The interpreter of expressions cannot hold a span.</summary>
    private sealed class SpanFinder : ExpressionVisitor
    {
        private bool _hasFound;

        public static bool IsIn(Expression expression)
        {
            var finder = new SpanFinder();
            finder.Visit(expression);
            return finder._hasFound;
        }

        public override Expression? Visit(Expression? node)
        {
            _hasFound |= node is { Type.IsByRefLike: true };
            return base.Visit(node);
        }
    }

    private sealed class ParameterFinder : ExpressionVisitor
    {
        private readonly HashSet<ParameterExpression> _own = [];

        public bool HasFound { get; private set; }

        protected override Expression VisitLambda<T>(Expression<T> node)
        {
            _own.UnionWith(node.Parameters);
            return base.VisitLambda(node);
        }

        protected override Expression VisitParameter(ParameterExpression node)
        {
            HasFound |= !_own.Contains(node);
            return node;
        }
    }
}
