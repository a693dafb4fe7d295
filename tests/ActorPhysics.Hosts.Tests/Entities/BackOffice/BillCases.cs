using System.Linq.Expressions;
using Question = System.Linq.Expressions.Expression<System.Func<ActorPhysics.Hosts.Tests.Entities.BackOffice.Bill, bool>>;

namespace ActorPhysics.Hosts.Tests.Entities.BackOffice;

/// <summary>Draws bills, and questions that their indexes can answer.</summary>
internal sealed class BillCases(Random random)
{
    private static readonly string Longest = new('n', 256);
    private static readonly string[] Bounds = ["", "a", "an", "an\0", "an\0\0a", "anna", "Anna", "b", "ä", Longest];
    private static readonly string[] Keyed = [.. Bounds, "an😀", "an\uffff", Longest + "a"];
    private static readonly string?[] Names = [.. Keyed, null, null, "an\ud83d", "b\ud83d"];
    private static readonly long?[] Amounts = [null, -256, -1, 0, 1, 2, 255, 256];
    private static readonly double?[] Scores = [null, -1, 0, 0.5, double.PositiveInfinity];
    private static readonly Standing[] Standings = [Standing.Open, Standing.Paid, Standing.Void, (Standing)7];
    private static readonly string[] Tags = ["x", "y", "xy", "x+"];

    public Bill NextBill() => new()
    {
        Name = One(Names),
        Cents = One(Amounts),
        Score = One([.. Scores, double.NaN]),
        Standing = One(Standings),
        IsSent = One(true, false),
        Region = (byte)random.Next(4),
        Former = One<Standing?>(null, One(Standings)),
        Tags = Some(Tags),
    };

    public Question SortableByCents() => AnyOf(() => One(OnCents(), And(OnCents(), OnCents()), And(OnStanding(), OnCents()), OnStanding(), OnSent()));

    public Question SortableByName() => AnyOf(() => One(OnName(), And(OnName(), OnName()), And(OnSent(), OnName())));

    public Question Unsorted() => AnyOf(() => One(SortableByCents(), SortableByName(), OnOthers(), OnOthers(), OnOthers()));

    private static Question And(Question left, Question right) => Join(ExpressionType.AndAlso, left, right);

    private static Question Join(ExpressionType joint, Question left, Question right) => Expression.Lambda<Func<Bill, bool>>(
        Expression.MakeBinary(joint, left.Body, new Rebinder(left.Parameters[0]).Visit(right.Body)), left.Parameters);

    private Question AnyOf(Func<Question> next) =>
        Enumerable.Range(0, random.Next(1, 4)).Select(_ => next()).Aggregate((left, right) => Join(ExpressionType.OrElse, left, right));

    private Question OnCents()
    {
        long? cents = One(Amounts);
        List<long?> list = [cents, .. Some(Amounts)];
        return One<Question>(
            bill => bill.Cents == cents,
            bill => bill.Cents != cents,
            bill => bill.Cents < cents,
            bill => cents <= bill.Cents,
            bill => bill.Cents.HasValue,
            bill => list.Contains(bill.Cents),
            bill => !list.Contains(bill.Cents),
            bill => !(bill.Cents == cents || !bill.Cents.HasValue));
    }

    private Question OnName()
    {
        string bound = One(Bounds);
        string name = One(Keyed);
        string prefix = One(bound, "an😀");
        string?[] list = Some(Names);
        return One<Question>(
            bill => bill.Name != name,
            bill => bill.Name != name && bill.Name != null,
            bill => list.Contains(bill.Name),
            bill => bill.Name != null && bill.Name.StartsWith(prefix, StringComparison.Ordinal),
            bill => bill.Name != null && bill.Name.StartsWith('a'),
            bill => string.CompareOrdinal(bill.Name, bound) < 0,
            bill => string.CompareOrdinal(bill.Name, bound) >= 0,
            bill => 0 <= string.CompareOrdinal(bound, bill.Name),
            bill => string.Compare(bill.Name, bound, StringComparison.Ordinal) > 0);
    }

    private Question OnStanding()
    {
        Standing[] array = Some(Standings);
        HashSet<Standing> set = [.. array];
        return One<Question>(bill => array.Contains(bill.Standing), bill => set.Contains(bill.Standing));
    }

    private Question OnSent()
    {
        bool isSent = One(true, false);
        return One<Question>(bill => bill.IsSent != isSent, bill => bill.IsSent && (isSent || Tags.Contains("z")));
    }

    private Question OnOthers()
    {
        Standing standing = One(Standings);
        double? score = One(Scores);
        string tag = One(Tags);
        IEnumerable<int> regions = Some(0, 1, 2, 257).Select(each => each);
        return One<Question>(
            bill => bill.Standing != standing,
            bill => bill.Former == standing,
            bill => bill.Score != score,
            bill => bill.Score != score && bill.Score != null,
            bill => bill.Tags.Contains(tag),
            bill => bill.Tags.Contains(tag) || bill.Tags.Contains("y"),
            bill => regions.Contains(bill.Region));
    }

    private T One<T>(params T[] choices) => choices[random.Next(choices.Length)];

    private T[] Some<T>(params T[] choices) => random.GetItems(choices, random.Next(4));

    private sealed class Rebinder(ParameterExpression bill) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => bill;
    }
}
