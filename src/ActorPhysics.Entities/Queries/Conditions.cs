using System.Linq.Expressions;

namespace ActorPhysics.Entities.Queries;

/// <summary>One comparison of a state's member with a value.</summary>
internal sealed record Condition(string Member, ExpressionType Comparison, object? Value);

/// <summary>Takes the lambdas of a query apart.</summary>
internal static class Conditions
{
    /// <summary>The values are computed now.</summary>
    /// <exception cref="ArgumentException">No index could answer it.</exception>
    public static IEnumerable<Condition> In(Expression filter) => filter switch
    {
        BinaryExpression { NodeType: ExpressionType.AndAlso } both => [.. In(both.Left), .. In(both.Right)],
        BinaryExpression { NodeType: ExpressionType.NotEqual } other when Compare(other, other.NodeType) is { Value: null } isSet => [isSet],
        BinaryExpression binary when Mirror(binary.NodeType) is { } mirrored => [Compare(binary, mirrored)],
        UnaryExpression { NodeType: ExpressionType.Not } negated when MemberIn(negated.Operand) is { } member =>
            [new(member, ExpressionType.Equal, false)],
        _ when MemberIn(filter) is { } member => [new(member, ExpressionType.Equal, true)],
        _ => throw Unsupported(filter),
    };

    /// <summary>The state's member that the expression reads; null if it does anything else.</summary>
    public static string? MemberIn(Expression expression) => expression switch
    {
        MemberExpression { Expression: ParameterExpression } access => access.Member.Name,
        UnaryExpression { NodeType: ExpressionType.Convert } conversion when KeepsValue(conversion.Operand.Type, conversion.Type) =>
            MemberIn(conversion.Operand),
        _ => null,
    };

    private static Condition Compare(BinaryExpression binary, ExpressionType mirrored) =>
        MemberIn(binary.Left) is { } left ? new Condition(left, binary.NodeType, ValueOf(binary.Right, binary))
        : MemberIn(binary.Right) is { } right ? new Condition(right, mirrored, ValueOf(binary.Left, binary))
        : throw Unsupported(binary);

    private static ExpressionType? Mirror(ExpressionType comparison) => comparison switch
    {
        ExpressionType.Equal => ExpressionType.Equal,
        ExpressionType.LessThan => ExpressionType.GreaterThan,
        ExpressionType.LessThanOrEqual => ExpressionType.GreaterThanOrEqual,
        ExpressionType.GreaterThan => ExpressionType.LessThan,
        ExpressionType.GreaterThanOrEqual => ExpressionType.LessThanOrEqual,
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

    private static object? ValueOf(Expression value, Expression whole)
    {
        var finder = new ParameterFinder();
        finder.Visit(value);
        return finder.HasFound
            ? throw Unsupported(whole)
            : Expression.Lambda<Func<object?>>(Expression.Convert(value, typeof(object))).Compile(preferInterpretation: true)();
    }

    private static ArgumentException Unsupported(Expression filter) =>
        new($"No index can answer {filter}. Compare members of the state with values by ==, <, <=, >, >= or != null, and join those by &&.",
            nameof(filter));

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
