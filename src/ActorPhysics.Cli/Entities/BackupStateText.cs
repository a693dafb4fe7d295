using System.CommandLine;
using System.Text;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>The options by which a command reads entities from a backup file or an archive, and not from the cluster.</summary>
internal sealed class BackupStateText
{
    public Option<string?> Backup { get; } = new("--backup")
    {
        Description = "Read this backup file, or this archive of continuous backup, and not the cluster.",
    };

    public Option<string?> Time { get; } = BackupInput.TimeOption();

    public Option<bool> WithErased { get; } = BackupInput.ErasedOption();

    /// <summary>Prints the state of one entity.</summary>
    /// <returns>The exit code.</returns>
    public static int Print(BackupSections backup, ByteString key, bool asLine)
    {
        BackupEntity? found = null;
        if (BackupStates.Read(backup, key, entity => found = entity, isWholeKey: true).Contains(key))
        {
            WarnOfUnsettled(key);
        }

        if (found is null or { Row.Version: 0 })
        {
            Console.Error.WriteLine(TerminalText.Escape($"there was no {key.ToStringUtf8()} at that time, or it has been erased since"));
            return ExitCodes.Failed;
        }

        string? text = asLine ? LineOf(found, backup) : EntityLine.TextOf(found.Row.State);
        Console.WriteLine(text);
        return text is null ? ExitCodes.Failed : ExitCodes.Done;
    }

    /// <summary>Null if an import could not read the line, which the error stream then says.</summary>
    public static string? LineOf(BackupEntity entity, BackupSections backup)
    {
        if (entity.Contents.Bytes < ByteLines.MaxLineBytes
            && EntityLine.Write(entity, backup.Manifest.TakenAt) is var line
            && Encoding.UTF8.GetByteCount(line) < ByteLines.MaxLineBytes - 1)
        {
            return line;
        }

        string name = TerminalText.Escape(entity.Row.Key.ToStringUtf8());
        Console.Error.WriteLine($"{name} is left out: its line would have more than {ByteLines.MaxLineBytes >> 20} MiB");
        return null;
    }

    public static void WarnOfUnsettled(ByteString key) => Console.Error.WriteLine(TerminalText.Escape(
        $"check {key.ToStringUtf8()}: a split or merge was moving it, and the export has what it was before"));

    /// <summary>Null if the command is to read the cluster.</summary>
    public BackupInput? Open(ParseResult parsed, CancellationToken cancellation) => (parsed.GetValue(Backup), parsed.GetValue(Time)) switch
    {
        (null, null) => null,
        (null, _) => throw new ArgumentException("--at needs --backup with the address of the archive"),
        var (address, time) => new BackupInput(address, time, cancellation) { WithErased = parsed.GetValue(WithErased) },
    };
}
