using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Backup.Upkeep;

/// <summary>What the last <see cref="ArchiveCheck"/> means for the bases that an archive has now.</summary>
/// <param name="bases">Listed after the report was made. The oldest comes first.</param>
internal sealed class ArchiveDamage(Protos.CheckReport report, IReadOnlyList<BaseName> bases)
{
    public static ArchiveDamage None { get; } = new(new Protos.CheckReport(), []);

    /// <summary>Null if the archive was never checked.</summary>
    public LogTime? CheckedAt => report.TimeMs == 0 ? null : new LogTime(report.TimeMs);

    /// <summary>A sentence or two for each damaged base, and for each span of time that a damaged point has broken.</summary>
    public IReadOnlyList<string> Findings =>
    [
        .. bases.Join(report.Bases, name => name.ToString(), damaged => damaged.Name, Describe, StringComparer.Ordinal),
        .. report.Points.Where(point => bases.Any(name => name.After < point.Number)).Select(Describe),
    ];

    /// <summary>Returns the newest report; an empty one if there is none, or it is damaged itself.</summary>
    public static async Task<Protos.CheckReport> ReadReportAsync(ArchiveObjects archive)
    {
        (_, ulong last) = await ListReportsAsync(archive).ConfigureAwait(false);
        return last == 0 ? new() : await archive.FindWholeAsync(ArchiveNames.Check(last), Protos.CheckReport.Parser).ConfigureAwait(false) ?? new();
    }

    public static async Task StoreReportAsync(ArchiveObjects archive, Protos.CheckReport report)
    {
        (string[] earlier, ulong last) = await ListReportsAsync(archive).ConfigureAwait(false);
        await archive.TryCreateAsync(ArchiveNames.Check(last + 1), report).ConfigureAwait(false);

        // One stays for a reader that has just listed it. A bucket that forbids deletes is still checked.
        await archive.DeleteAllAsync(earlier.SkipLast(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Adds damage that was found between two checks to the last report, so that it still shows once a new base is stored.</summary>
    public static async Task AddToReportAsync(ArchiveObjects archive, IReadOnlyList<Protos.DamagedBase> found)
    {
        Protos.CheckReport report = await ReadReportAsync(archive).ConfigureAwait(false);
        if (found.Where(each => report.Bases.All(known => known.Name != each.Name)).ToArray() is [_, ..] added)
        {
            report.Bases.Add(added);
            await StoreReportAsync(archive, report).ConfigureAwait(false);
        }
    }

    public ArchiveDamage With(IEnumerable<Protos.DamagedBase> found) => new(new Protos.CheckReport(report) { Bases = { found } }, bases);

    public bool Affects(BaseName name) => report.Bases.Any(damaged => damaged.Name == name.ToString());

    /// <summary>Null if no point after the base is damaged.</summary>
    public Protos.DamagedPoint? FirstPointAfter(BaseName start) => report.Points.FirstOrDefault(point => point.Number > start.After);

    private static async Task<(string[] Names, ulong Last)> ListReportsAsync(ArchiveObjects archive)
    {
        IReadOnlyList<string> names = await archive.ListAsync(ArchiveNames.Checks).ConfigureAwait(false);
        ulong[] numbers = [.. names.Select(name => ArchiveNames.NumberIn(name[ArchiveNames.Checks.Length..])).OfType<ulong>()];
        return (Array.ConvertAll(numbers, ArchiveNames.Check), numbers.LastOrDefault());
    }

    private static string Describe(BaseName name, Protos.DamagedBase damaged) =>
        $"{damaged.Reason} The base of {ArchiveTime.Text(name.TakenAt)} cannot be used.";

    private string Describe(Protos.DamagedPoint point)
    {
        string from = ArchiveTime.Text(new LogTime(point.WholeThroughMs));
        BaseName next = bases.FirstOrDefault(name => name.After >= point.Number && !Affects(name));
        return next == default
            ? $"{point.Reason} No time after {from} can be restored until a new base is stored."
            : $"{point.Reason} No time between {from} and {ArchiveTime.Text(next.TakenAt)} can be restored.";
    }
}
