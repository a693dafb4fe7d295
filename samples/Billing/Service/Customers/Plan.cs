namespace ActorPhysics.Samples.Billing;

internal sealed record Plan(string Name, long CentsPerMonth, long FreeUnits, long CentsPerUnit)
{
    public static Plan Named(string name) => name switch
    {
        "basic" => new(name, CentsPerMonth: 1_550, FreeUnits: 50, CentsPerUnit: 4),
        "team" => new(name, CentsPerMonth: 6_200, FreeUnits: 500, CentsPerUnit: 3),
        _ => throw new RefusedException("The plans are basic and team."),
    };

    /// <summary>The prorated fee for a period within one month.</summary>
    public Line Fee(DateTimeOffset from, DateTimeOffset to)
    {
        double share = (to - from).TotalDays / DateTime.DaysInMonth(from.Year, from.Month);
        return new Line(Months.Of(from), Name, $"Fee from {from:u} to {to:u}", (long)Math.Round(CentsPerMonth * share));
    }

    public Line Usage(string month, long units) => new(month, Name, $"Use of {units} units", Math.Max(units - FreeUnits, 0) * CentsPerUnit);
}
