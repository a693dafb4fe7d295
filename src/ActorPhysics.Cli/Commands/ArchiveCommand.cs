using System.CommandLine;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>Describes, checks or prunes an archive of continuous backup, or hands it to another copy of its cluster.</summary>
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
        var check = new Option<bool>("--check") { Description = "Read every object first, and exit with 1 if one is damaged or missing." };
        var prune = new Option<string?>("--prune-before")
        {
            Description = "Delete failed uploads, and what only times before this one need. "
                + $"Give it as 2027-01-31T14:05:00Z, or '{ArchiveTime.Latest}'.",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "With --prune-before: only say what would be deleted." };
        var access = new ClusterAccess();
        var command = new Command("archive", Description) { address, check, prune, dryRun, takeOver, json };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            using IArchiveStore store = ArchiveStores.Open(parsed.GetRequiredValue(address));
            var archive = new ArchiveObjects(store, cancellation)
            {
                Keys = BackupKeys.Load(),
                ReadRetries = parsed.GetValue(check) ? ArchiveObjects.PatientRetries : [],
            };
            if (parsed.GetValue(dryRun) && (parsed.GetValue(prune) is null || parsed.GetValue(takeOver)))
            {
                throw new ArgumentException("--dry-run needs --prune-before, and does not apply to --take-over");
            }

            if (parsed.GetValue(prune) is { } time)
            {
                await ArchivePruning.RunAsync(archive, ArchiveTime.Parse(time), parsed.GetValue(dryRun));
            }

            ArchiveTail tail = await ArchiveTail.ReadAsync(archive, parsed.GetValue(check) ? await CheckAsync(archive) : null);
            if (tail.Bases.IsEmpty)
            {
                string reason = await archive.ListBasesAsync() is [] ? "" : " None of its bases is whole, and 'restore --verify' says why.";
                throw new InvalidDataException($"The archive '{store.Location}' has no restore point.{reason}");
            }

            if (parsed.GetValue(takeOver))
            {
                await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);

                // The nodes may lack the operator's first key.
                await TakeOverAsync(client, store, archive.Keys.EncryptingWith(tail.BaseKey), cancellation);
                tail = await ArchiveTail.ReadAsync(archive);
            }

            if (parsed.GetValue(json))
            {
                JsonText.Print(ArchiveSummary.JsonOf(tail));
            }
            else
            {
                await ArchiveSummary.PrintAsync(tail, archive);
            }

            if (!parsed.GetValue(check))
            {
                return ExitCodes.Done;
            }

            // This throws if the object is damaged. No restore needs it, so the findings leave it out.
            await archive.FindAsync(ArchiveNames.Owner);
            return tail.Damage.Findings is [] ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static async Task<Wire.Protos.CheckReport> CheckAsync(ArchiveObjects archive)
    {
        ArchiveCheck check = await ArchiveCheck.OpenAsync(archive);
        return await check.RunAsync(new LogTime((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
    }

    private static async Task TakeOverAsync(ActorPhysicsClient client, IArchiveStore store, BackupKeys keys, CancellationToken cancellation)
    {
        var usual = new ArchiveSettings();
        var policy = new ArchivePolicy(usual.Interval, usual.BaseInterval, usual.Retention) { Keys = keys };
        var archiver = new Archiver(client, store, policy, new() { Name = $"after a take-over from {Environment.MachineName}" }, cancellation);
        await Console.Error.WriteLineAsync(await archiver.TakeOverAsync()
            ? "The cluster has taken the archive over. It is backed up once it has stored a new base, which 'actorphysics health' shows."
            : "The archive has this cluster's history already. Nothing was changed.", CancellationToken.None);
    }
}
