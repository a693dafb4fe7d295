using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Prints the entities whose keys begin with a prefix as JSON Lines, and its progress on the error stream.</summary>
internal sealed class EntityExport(ByteString prefix)
{
    private const int LinesPerReport = 10_000;

    public long Count { get; private set; }

    public async Task ReadClusterAsync(EntityCaller caller, CancellationToken cancellation)
    {
        long withCollections = 0;
        for (ByteString? next = ByteString.Empty; next is not null;)
        {
            var scan = new Scan { Prefix = prefix, After = next, Limit = EntityRequests.MaxPageRows };
            var shards = new EntityScan(caller, caller.Client.Options.RequestTimeout);
            (List<EntityRow> rows, next) = await shards.ReadAsync(scan, cancellation);
            rows.ForEach(row => Print(EntityLine.Write(row)));
            withCollections += rows.Count(row => row.Collections.Count > 0);
        }

        string collections = withCollections > 0 ? $"; {withCollections} of them have maps or lists, which only an export from a backup has" : "";
        await Console.Error.WriteLineAsync(
            $"{Count} entities exported, without their timers{collections}",
            CancellationToken.None);
    }

    /// <summary>Returns false if an entity was too large for a line.</summary>
    public bool ReadBackup(BackupSections backup)
    {
        bool hasAll = true;
        foreach (ByteString key in BackupStates.Read(backup, prefix, PrintWhole))
        {
            BackupStateText.WarnOfUnsettled(key);
        }

        Console.Error.WriteLine(Count > 0
            ? $"{Count} entities exported"
            : TerminalText.Escape($"0 entities exported: none in the backup begins with '{prefix.ToStringUtf8()}'"));
        return hasAll;

        void PrintWhole(BackupEntity entity)
        {
            if (BackupStateText.LineOf(entity, backup) is { } line)
            {
                Print(line);
            }
            else
            {
                hasAll = false;
            }
        }
    }

    private void Print(string line)
    {
        Console.WriteLine(line);
        if (++Count % LinesPerReport == 0)
        {
            Console.Error.WriteLine($"{Count} entities so far");
        }
    }
}
