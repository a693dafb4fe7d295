using System.Globalization;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>The names of an archive's objects. Numbers are padded, so that names sort as the numbers do.</summary>
internal static class ArchiveNames
{
    public const string Owner = "owner";
    public const string Rival = "rival";
    public const string Restore = "restore/";
    public const string RestorePlan = "restore/plan";
    public const string Bases = "bases/";
    public const string Points = "points/";
    public const string Parts = "parts/";
    public const string Checks = "checks/";

    /// <summary>Finding the last point then takes no list of all points.</summary>
    public const ulong PointsPerFolder = 10_000;

    private const int NumberDigits = 10;
    private const string StartSuffix = ".first";

    /// <summary>Only these objects are encrypted. The others may stay for ever, and so would keep an old key in use.</summary>
    public static bool HoldsData(string name) => name.Split('/')[0] is "bases" or "points" or "parts";

    /// <summary>An empty object which says that the archive begins at this base. Earlier bases only serve differential ones.</summary>
    public static string Start(BaseName first) => $"{first}{StartSuffix}";

    public static bool IsStart(string name) =>
        name.StartsWith(Bases, StringComparison.Ordinal) && name.EndsWith(StartSuffix, StringComparison.Ordinal);

    public static string Check(ulong number) => $"{Checks}{number:D10}";

    public static string Point(ulong number) => $"{PointFolder(number)}{number:D10}";

    public static string PointFolder(ulong number) => $"{Points}{number / PointsPerFolder:D6}/";

    /// <param name="point">The parts are deleted with the points before this one.</param>
    public static string PartFolder(ulong point, ulong id) => $"{Parts}{point:D10}-{id:x16}/";

    public static string Part(string folder, uint number) => $"{folder}{number:D6}";

    /// <summary>The number in the name of a point or a part; null for an object that is not ours.</summary>
    public static ulong? PointOf(string name) => name.Split('/') switch
    {
        ["points", _, { Length: NumberDigits } number] => NumberIn(number),
        ["parts", { Length: > NumberDigits } folder, _] when folder[NumberDigits] == '-' => NumberIn(folder[..NumberDigits]),
        _ => null,
    };

    public static ulong? NumberIn(string digits) =>
        ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}

/// <summary>A base: a whole backup, which the points after <paramref name="After"/> continue.</summary>
/// <param name="After">The last point that was stored before the backup began.</param>
internal readonly record struct BaseName(ulong After, LogTime TakenAt)
{
    /// <summary>Null for an object that is not ours.</summary>
    public static BaseName? Parse(string name) =>
        name.Split('/', '-') is ["bases", var after, var time] && ArchiveNames.NumberIn(after) is { } point && ArchiveNames.NumberIn(time) is { } ms
            ? new BaseName(point, new LogTime(ms))
            : null;

    public override string ToString() => $"{ArchiveNames.Bases}{After:D10}-{TakenAt.UnixMilliseconds:D15}";
}
