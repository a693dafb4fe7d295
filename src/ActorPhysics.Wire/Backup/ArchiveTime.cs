using System.Globalization;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Wire.Backup;

/// <summary>The times of restore points, as people read and type them.</summary>
internal static class ArchiveTime
{
    public const string Latest = "latest";

    /// <summary>An idle cluster writes a point this often.</summary>
    public static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    /// <summary>Two points that are further apart have a gap between them.</summary>
    public static readonly TimeSpan MaxDistance = 2 * IdleInterval;

    private static readonly string[] Formats =
    [
        .. from separator in (string[])["'T'", " "]
           from time in (string[])["HH:mm", "HH:mm:ss", "HH:mm:ss.FFFFFFF"]
           from zone in (string[])["'Z'", "zzz"]
           select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    public static string Text(LogTime time) =>
        DateTimeOffset.FromUnixTimeMilliseconds((long)time.UnixMilliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Negative if <paramref name="later"/> is the earlier one.</summary>
    public static TimeSpan Between(LogTime earlier, LogTime later) =>
        TimeSpan.FromMilliseconds((long)later.UnixMilliseconds - (long)earlier.UnixMilliseconds);

    /// <summary>A time must name its zone, because nodes and operators may be in different ones.</summary>
    /// <returns>Null for <see cref="Latest"/>.</returns>
    /// <exception cref="ArgumentException">It is neither.</exception>
    public static LogTime? Parse(string text)
    {
        if (text.Trim().Equals(Latest, StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        const DateTimeStyles Styles = DateTimeStyles.AssumeUniversal | DateTimeStyles.AllowLeadingWhite | DateTimeStyles.AllowTrailingWhite;
        return DateTimeOffset.TryParseExact(text, Formats, CultureInfo.InvariantCulture, Styles, out DateTimeOffset time) && time.Year > 1970
            ? new LogTime((ulong)time.ToUnixTimeMilliseconds())
            : throw new ArgumentException($"The time to restore must be '{Latest}', or have its zone as in 2027-01-31T14:05:00Z. It is '{text}'.");
    }
}
