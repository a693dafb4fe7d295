using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>Prints the entities whose keys begin with a prefix as JSON Lines, and its progress on the error stream.</summary>
internal sealed class EntityExport(ByteString prefix)
{
    private const int LinesPerReport = 10_000;

    private long _withCollections;

    public long Count { get; private set; }

    public async Task ReadClusterAsync(EntityCaller caller, CancellationToken cancellation)
    {
        for (ByteString? next = ByteString.Empty; next is not null;)
        {
            var scan = new Scan { Prefix = prefix, After = next, Limit = EntityRequests.MaxPageRows };
            var shards = new EntityScan(caller, caller.Client.Options.RequestTimeout);
            (List<EntityRow> rows, next) = await shards.ReadAsync(scan, ReadLevel.Strong, cancellation);
            rows.ForEach(Print);
        }

        Summarize();
    }

    public void ReadBackup(BackupSections backup)
    {
        foreach (ByteString key in BackupStates.Read(backup, prefix, Print))
        {
            PastStates.WarnOfUnsettled(key);
        }

        Summarize();
    }

    private void Print(EntityRow row)
    {
        Console.WriteLine(EntityLine.Write(row));
        _withCollections += row.Collections.Count > 0 ? 1 : 0;
        if (++Count % LinesPerReport == 0)
        {
            Console.Error.WriteLine($"{Count} entities so far");
        }
    }

    private void Summarize() => Console.Error.WriteLine(
        $"{Count} entities exported" + (_withCollections > 0 ? $"; {_withCollections} of them have maps or lists, which an export leaves out" : ""));
}
