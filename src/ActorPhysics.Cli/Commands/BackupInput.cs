using System.CommandLine;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>The backup that a command reads: a file, or an archive's state at some time.</summary>
/// <param name="time">Null if the user gave none.</param>
internal sealed class BackupInput(string address, string? time, CancellationToken cancellation) : IDisposable
{
    private IArchiveStore? _store;
    private GroupSpool? _spool;

    /// <summary>Whether an archive also gives the entities that were erased after that time.</summary>
    public bool WithErased { get; init; }

    /// <summary>The first use checks the whole backup.</summary>
    public BackupSections Sections => field ??= ArchiveReader.IsArchive(address) ? OpenArchive()
        : time is null ? OpenFile()
        : throw new ArgumentException($"--at needs an archive of continuous backup, and '{address}' is none.");

    public long SizeBytes => ArchiveReader.IsArchive(address) ? Sections.Manifest.Groups.Sum(Sections.SizeOf) : new FileInfo(address).Length;

    public static Option<string?> TimeOption(params string[] aliases) => new("--at", aliases)
    {
        Description = $"With an archive: the time with its zone, such as 2027-01-31T14:05:00Z. The default is '{ArchiveTime.Latest}'.",
    };

    public static Option<bool> ErasedOption() =>
        new("--with-erased") { Description = "With an archive: also take the entities that were erased after that time." };

    /// <summary>Writes the archive's state as a backup file.</summary>
    public RestoreChoice Export(Stream output)
    {
        (ArchiveReader reader, RestoreChoice choice, GroupSpool spool) = Choose();
        reader.Export(choice, spool, output);
        return choice;
    }

    public void Dispose()
    {
        _spool?.Dispose();
        _store?.Dispose();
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
        choice = WithErased ? choice : new ErasureSearch(archive, BackupStates.ReadErasures, () => GroupSpool.In(folder: null)).AddTo(choice);
        Console.Error.WriteLine($"reading the restore point of {ArchiveTime.Text(choice.Manifest.TakenAt)}");
        foreach (string warning in choice.Warnings)
        {
            Console.Error.WriteLine($"warning: {warning}");
        }

        _spool = GroupSpool.In(folder: null);
        return (reader, choice, _spool);
    }
}
