using System.CommandLine;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;

namespace ActorPhysics.Cli.Commands;

/// <summary>The backup that a command reads: a file, or an archive's state at some time.</summary>
/// <param name="time">Null if the user gave none.</param>
internal sealed class BackupInput(string address, string? time, CancellationToken cancellation) : IDisposable
{
    private IArchiveStore? _store;
    private GroupSpool? _spool;
    private GroupSpool? _copy;
    private BackupSections? _sections;
    private bool _repeatsErasures;

    /// <summary>Whether an archive also gives the entities that were erased after that time.</summary>
    public bool WithErased { get; init; }

    /// <summary>Later backup files or archives whose erasures are repeated too.</summary>
    public string[] ErasuresFrom { get; init; } = [];

    /// <summary>The first use checks the whole backup.</summary>
    public BackupSections Sections => _sections ??= WithOtherErasures(Open());

    /// <summary>Whether entities come back that may have been erased since, although nobody has asked for that.</summary>
    public bool MissesErasures => !WithErased && ErasuresFrom is [] && !ArchiveReader.IsArchive(address) && EntityShards.Any();

    public long SizeBytes => ArchiveReader.IsArchive(address) ? Sections.Manifest.Groups.Sum(Sections.SizeOf) : new FileInfo(address).Length;

    private IEnumerable<BackupGroup> EntityShards =>
        Sections.Manifest.Groups.Where(group => ErasureFrames.HoldsEntities(Sections, group));

    private bool HasErasures => (Sections.Manifest.Groups.Any(group => group.LastErasure > 1) || _repeatsErasures) && EntityShards.Any();

    public static Option<string?> TimeOption(params string[] aliases) => new("--at", aliases)
    {
        Description = $"With an archive: the time with its zone, such as 2027-01-31T14:05:00Z. The default is '{ArchiveTime.Latest}'.",
    };

    public static Option<bool> ErasedOption() =>
        new("--with-erased") { Description = "Also take the entities that were erased after the time of the backup." };

    /// <inheritdoc cref="BackupErasures.ReadUnfinished"/>
    public (string Key, string Reason)[] ReadUnfinishedErasures() => HasErasures ? BackupErasures.ReadUnfinished(Sections) : [];

    /// <summary>Writes the archive's state as a backup file. A base and its log hold erased data, so the file gets what they lead to.</summary>
    public BackupManifest Export(Stream output)
    {
        BackupSections backup = _sections = OpenArchive();
        using var spool = GroupSpool.In(folder: null);
        Dictionary<GroupId, BackupGroup> scrubbed = [];
        foreach (BackupGroup shard in HasErasures ? EntityShards : [])
        {
            using Stream section = backup.Open(shard.Id);
            ulong lastErasure = 0;
            spool.Append(shard.Id, state => lastErasure = BackupErasures.WriteScrubbed(section, state));
            scrubbed.Add(shard.Id, shard with { LastErasure = Math.Max(shard.LastErasure, lastErasure) });
        }

        BackupManifest manifest = backup.Manifest;
        manifest = manifest with { Groups = [.. manifest.Groups.Select(group => scrubbed.GetValueOrDefault(group.Id, group))] };
        ArchiveReader.WriteFile(new(backup.Name, manifest, id => scrubbed.ContainsKey(id) ? spool.OpenRead(id) : backup.Open(id)), output);
        return manifest;
    }

    public void Dispose()
    {
        _copy?.Dispose();
        _spool?.Dispose();
        _store?.Dispose();
    }

    private BackupSections Open() => ArchiveReader.IsArchive(address) ? OpenArchive()
        : time is null ? OpenFile()
        : throw new ArgumentException($"--at needs an archive of continuous backup, and '{address}' is none.");

    private BackupSections WithOtherErasures(BackupSections backup)
    {
        // Encoded lists in a row read as one list.
        List<byte> erasures = [];
        foreach (string source in ErasuresFrom)
        {
            using var later = new BackupInput(source, time: null, cancellation);
            erasures.AddRange(BackupErasures.Read(later.Sections, after: 0).Span);
        }

        if (erasures is [])
        {
            return backup;
        }

        _repeatsErasures = true;
        _copy = GroupSpool.In(folder: null);
        return ErasureFrames.AddTo(backup, ByteString.CopyFrom([.. erasures]), _copy);
    }

    private BackupSections OpenFile()
    {
        var sections = BackupSections.OfFile(address);
        using Stream file = BackupReader.OpenFile(address);
        if (file is DecryptingStream { Key: var key })
        {
            Console.Error.WriteLine($"decrypting with the key {key}");
        }
        else if (BackupKeys.Load().Current is not null)
        {
            Console.Error.WriteLine("warning: The file is not encrypted, so the key cannot show that nobody has changed it.");
        }

        return sections;
    }

    private BackupSections OpenArchive()
    {
        (ArchiveReader reader, RestoreChoice choice, GroupSpool spool) = Choose();
        reader.Fetch(choice, spool).Run();
        _repeatsErasures = !choice.LaterErasures.IsEmpty;
        return new BackupSections(_store!.Location, choice.Manifest, spool.OpenRead);
    }

    /// <summary>Finds the restore point, and says on the error stream which it is.</summary>
    private (ArchiveReader Reader, RestoreChoice Choice, GroupSpool Spool) Choose()
    {
        Core.Time.LogTime? asked = ArchiveTime.Parse(time ?? ArchiveTime.Latest);
        _store = ArchiveStores.Open(address);
        var archive = new ArchiveObjects(_store, cancellation) { Keys = BackupKeys.Load(), ReadRetries = ArchiveObjects.PatientRetries };
        var reader = new ArchiveReader(archive);
        RestoreChoice choice = reader.Find(asked);
        choice = WithErased ? choice : new ArchivedErasureSearch(archive, BackupErasures.Read, () => GroupSpool.In(folder: null)).AddTo(choice);
        Console.Error.WriteLine($"reading the restore point of {ArchiveTime.Text(choice.Manifest.TakenAt)}");
        foreach (string warning in choice.Warnings)
        {
            Console.Error.WriteLine($"warning: {warning}");
        }

        _spool = GroupSpool.In(folder: null);
        return (reader, choice, _spool);
    }
}
