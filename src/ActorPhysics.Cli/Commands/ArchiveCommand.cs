using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows to which times an archive of continuous backup can restore, or hands it to another copy of its cluster.</summary>
internal static class ArchiveCommand
{
    public static Command Create()
    {
        var address = new Argument<string>("address") { Description = "The value of the option Archive." };
        Option<bool> json = JsonText.Option();
        const string Description = "Show to which times continuous backup can restore. Example: actorphysics archive s3://backups/shop";
        var takeOver = new Option<bool>("--take-over")
        {
            Description = "Let the cluster at --nodes go on with an archive that a copy of it has written, or that is newer than its disks.",
        };
        var access = new ClusterAccess();
        var command = new Command("archive", Description) { address, takeOver, json };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            using IArchiveStore store = ArchiveStores.Open(parsed.GetRequiredValue(address));
            var archive = new ArchiveObjects(store, cancellation);
            ArchiveTail tail = await ArchiveTail.ReadAsync(archive);
            if (tail.Bases.IsEmpty)
            {
                string reason = await archive.ListBasesAsync() is [] ? "" : " None of its bases is whole, and 'restore --verify' says why.";
                throw new InvalidDataException($"The archive '{store.Location}' has no restore point.{reason}");
            }

            if (parsed.GetValue(takeOver))
            {
                await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
                await TakeOverAsync(client, store, cancellation);
                tail = await ArchiveTail.ReadAsync(archive);
            }

            string cluster = tail.LastWhole?.Manifest.Cluster ?? "";
            if (parsed.GetValue(json))
            {
                JsonText.Print(JsonOf(cluster, tail));
            }
            else
            {
                await PrintAsync(cluster, tail, archive);
            }

            return ExitCodes.Done;
        });
        return command;
    }

    private static async Task TakeOverAsync(ActorPhysicsClient client, IArchiveStore store, CancellationToken cancellation)
    {
        var usual = new ArchiveSettings();
        var policy = new ArchivePolicy(usual.Interval, usual.BaseInterval, usual.Retention);
        var archiver = new Archiver(client, store, policy, new() { Name = $"after a take-over from {Environment.MachineName}" }, cancellation);
        await Console.Error.WriteLineAsync(await archiver.TakeOverAsync()
            ? "The cluster has taken the archive over. It is backed up once it has stored a new base, which 'actorphysics health' shows."
            : "The archive has this cluster's history already. Nothing was changed.");
    }

    private static JsonObject JsonOf(string cluster, ArchiveTail tail) => new()
    {
        ["cluster"] = cluster,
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
    };

    private static async Task PrintAsync(string cluster, ArchiveTail tail, ArchiveObjects archive)
    {
        Console.WriteLine($"cluster: {cluster}");
        Console.WriteLine($"restores to times from {ArchiveTime.Text(tail.Bases[0].TakenAt)} to {ArchiveTime.Text(tail.Restorable)}");
        foreach (ArchiveGap gap in tail.Gaps)
        {
            Console.WriteLine($"gap: {TerminalText.Escape(gap.ToString())}");
        }

        foreach (BaseName each in tail.Bases)
        {
            Console.WriteLine($"base: {ArchiveTime.Text(each.TakenAt)}");
            if (await archive.FindWholeAsync(each.ToString(), Wire.Protos.ArchivedBytes.Parser) is { } file
                && BaseName.Parse(file.FullBase) is { } full)
            {
                Console.WriteLine($"  {file.Length:N0} bytes of differences from {ArchiveTime.Text(full.TakenAt)}");
            }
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
}
