using System.Text.Json.Nodes;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>Describes an archive that has a base.</summary>
internal static class ArchiveSummary
{
    public static JsonObject JsonOf(ArchiveTail tail) => new()
    {
        ["cluster"] = tail.LastWhole?.Manifest.Cluster ?? "",
        ["writer"] = tail.LastWhole?.Writer?.Name,
        ["earliest"] = ArchiveTime.Text(tail.Bases[0].TakenAt),
        ["latest"] = ArchiveTime.Text(tail.Restorable),
        ["bases"] = JsonText.ArrayOf(tail.Bases, each => ArchiveTime.Text(each.TakenAt)),
        ["gaps"] = JsonText.ArrayOf(tail.Gaps, gap => new JsonObject
        {
            ["from"] = ArchiveTime.Text(gap.From),
            ["until"] = gap.IsOpen ? null : ArchiveTime.Text(gap.Until),
            ["reason"] = gap.Reason,
        }),
        ["encrypted"] = tail.BaseKey != 0,
        ["checked"] = tail.Damage.CheckedAt is { } time ? ArchiveTime.Text(time) : null,
        ["damage"] = JsonText.ArrayOf(tail.Damage.Findings, finding => finding),
    };

    public static async Task PrintAsync(ArchiveTail tail, ArchiveObjects archive)
    {
        Console.WriteLine($"cluster: {tail.LastWhole?.Manifest.Cluster}");
        string exception = tail.Damage.Findings is [] ? "" : ", except where it is damaged";
        Console.WriteLine($"restores to times from {ArchiveTime.Text(tail.Bases[0].TakenAt)} to {ArchiveTime.Text(tail.Restorable)}{exception}");
        Console.WriteLine($"checked: {(tail.Damage.CheckedAt is { } time ? ArchiveTime.Text(time) : "not yet; --check reads all objects now")}");
        foreach (string finding in tail.Damage.Findings)
        {
            Console.WriteLine($"damage: {TerminalText.Escape(finding)}");
        }

        foreach (ArchiveGap gap in tail.Gaps)
        {
            Console.WriteLine($"gap: {TerminalText.Escape(gap.ToString())}");
        }

        foreach (BaseName each in tail.Bases)
        {
            Console.WriteLine($"base: {ArchiveTime.Text(each.TakenAt)}");
            await PrintDetailsAsync(each, archive);
        }

        if (tail.LastWhole?.Writer is { } writer)
        {
            Console.WriteLine($"written by: {TerminalText.Escape(writer.Name)}");
        }

        if ((tail.MissingPoint ?? (tail.Last is null ? tail.Number : null)) is { } point)
        {
            Console.WriteLine($"warning: the object '{ArchiveNames.Point(point)}' is damaged or missing, or is another cluster's");
        }
    }

    private static async Task PrintDetailsAsync(BaseName name, ArchiveObjects archive)
    {
        try
        {
            Wire.Protos.ArchivedBytes file = await archive.ReadBaseAsync(name);
            if (BaseName.Parse(file.FullBase) is { } full)
            {
                Console.WriteLine($"  {file.Length:N0} bytes of differences from {ArchiveTime.Text(full.TakenAt)}");
            }

            Console.WriteLine(file.KeyFingerprint == 0
                ? "  not encrypted"
                : $"  encrypted with the key {TerminalText.Escape(BackupKey.Describe(file.KeyName, file.KeyFingerprint))}");
        }
        catch (Exception fault) when (fault is IOException or InvalidDataException)
        {
            Console.WriteLine($"  warning: {TerminalText.Escape(fault.Message)}");
        }
    }
}
