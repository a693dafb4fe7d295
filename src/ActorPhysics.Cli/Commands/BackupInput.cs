using System.CommandLine;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Cli.Commands;

/// <summary>The backup file that a command reads: the one that the user named, or a temporary one with an archive's state at some time.</summary>
internal sealed class BackupInput : IDisposable
{
    private readonly DirectoryInfo? _scratch;

    private BackupInput(string path, DirectoryInfo? scratch)
    {
        Path = path;
        _scratch = scratch;
    }

    public string Path { get; }

    public static Option<string?> TimeOption(params string[] aliases) => new("--at", aliases)
    {
        Description = $"With an archive: the time with its zone, such as 2027-01-31T14:05:00Z. The default is '{ArchiveTime.Latest}'.",
    };

    /// <param name="time">Null if the user gave none.</param>
    public static BackupInput Open(string address, string? time, CancellationToken cancellation)
    {
        if (!ArchiveReader.IsArchive(address))
        {
            return time is null ? new BackupInput(address, scratch: null)
                : throw new ArgumentException($"--at needs an archive of continuous backup, and '{address}' is none.");
        }

        DirectoryInfo scratch = Directory.CreateTempSubdirectory("actorphysics-");
        var input = new BackupInput(System.IO.Path.Combine(scratch.FullName, "archive.backup"), scratch);
        try
        {
            using FileStream file = BackupFile.Create(input.Path);
            Export(address, time, file, cancellation);
            return input;
        }
        catch
        {
            input.Dispose();
            throw;
        }
    }

    /// <summary>Writes an archive's state at a time as a backup, and says on the error stream which point that is.</summary>
    public static RestoreChoice Export(string address, string? time, Stream output, CancellationToken cancellation)
    {
        Core.Time.LogTime? asked = ArchiveTime.Parse(time ?? ArchiveTime.Latest);
        using IArchiveStore store = ArchiveStores.Open(address);
        var reader = new ArchiveReader(new ArchiveObjects(store, cancellation) { ReadRetries = ArchiveObjects.PatientRetries });
        RestoreChoice choice = reader.Find(asked);
        Console.Error.WriteLine($"reading the restore point of {ArchiveTime.Text(choice.Manifest.TakenAt)}");
        foreach (string warning in choice.Warnings)
        {
            Console.Error.WriteLine($"warning: {warning}");
        }

        using var spool = GroupSpool.In(folder: null);
        reader.Export(choice, spool, output);
        return choice;
    }

    public void Dispose() => _scratch?.Delete(recursive: true);
}
