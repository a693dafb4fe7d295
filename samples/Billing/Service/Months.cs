using System.Globalization;

namespace ActorPhysics.Samples.Billing;

/// <summary>Calendar months in UTC, with names such as 2027-01.</summary>
public static class Months
{
    private const string Format = "yyyy-MM";

    public static string Of(DateTimeOffset time) => time.UtcDateTime.ToString(Format, CultureInfo.InvariantCulture);

    public static DateTimeOffset StartOf(string month) =>
        DateTimeOffset.TryParseExact(month, Format, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset start)
            ? start
            : throw new RefusedException("Write a month like 2027-01.");

    public static DateTimeOffset EndOf(string month) => StartOf(month).AddMonths(1);
}
