using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>Frees room in an archive at an operator's word, and reports on the error stream. It needs no cluster.</summary>
internal static class ArchivePruning
{
    /// <param name="keptFrom">The earliest time that must stay restorable; null for the latest.</param>
    public static async Task RunAsync(ArchiveObjects archive, LogTime? keptFrom, bool isDryRun)
    {
        if (keptFrom?.UnixMilliseconds > (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
        {
            throw new ArgumentException($"--prune-before names a time in the future. To keep only the newest base, give '{ArchiveTime.Latest}'.");
        }

        List<BaseName> bases = await archive.ListBasesAsync();
        int expired = bases.TakeWhile(name => keptFrom is null || name.TakenAt <= keptFrom).SkipLast(1).Count();
        ArchiveCheck check = await ArchiveCheck.OpenAsync(archive);
        int count = await ArchiveRetention.CountDeletableAsync(check, bases, expired);
        HashSet<BaseName> needed = await ArchiveRetention.FindNeededAsync(archive, bases, count);
        if (!isDryRun)
        {
            await ArchiveRetention.DeleteOldestAsync(archive, bases, count);
        }

        string verb = isDryRun ? "would delete" : "deleted";
        string start = count == 0 ? "" : $", and the restore points before {ArchiveTime.Text(bases[count].TakenAt)}";
        await Console.Error.WriteLineAsync($"{verb} {bases.Take(count).Except(needed).Count()} of {bases.Count} bases{start}");
        foreach (BaseName full in needed)
        {
            await Console.Error.WriteLineAsync($"the data of {ArchiveTime.Text(full.TakenAt)} stays, because a differential base needs it");
        }

        if (count < expired && await check.FindDamageAsync(bases[expired]) is { } damage)
        {
            string reason = $"the base of {ArchiveTime.Text(bases[expired].TakenAt)} cannot be used. {TerminalText.Escape(damage)}";
            await Console.Error.WriteLineAsync($"{expired - count} earlier base(s) stay, because {reason}");
        }

        List<UnfinishedUpload> uploads = await new UnfinishedUploads(archive).FindAsync(from: bases.ElementAtOrDefault(count).After);
        int recent = uploads.RemoveAll(upload => upload.Number >= bases.LastOrDefault().After);
        if (!isDryRun)
        {
            await archive.DeleteAllAsync(uploads.SelectMany(upload => upload.Parts));
        }

        await Console.Error.WriteLineAsync($"{verb} {uploads.Count} failed uploads");
        if (recent > 0)
        {
            await Console.Error.WriteLineAsync(
                $"{recent} uploads since the newest base may be under way; a running cluster deletes them if they stand still");
        }
    }
}
