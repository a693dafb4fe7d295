using System.CommandLine;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Cli.Entities;

/// <summary>The options by which a command reads entities from a backup file or an archive, and not from the cluster.</summary>
internal sealed class PastStates
{
    public Option<string?> Backup { get; } = new("--backup")
    {
        Description = "Read this backup file, or this archive of continuous backup, and not the cluster.",
    };

    public Option<string?> Time { get; } = BackupInput.TimeOption();

    /// <summary>Prints the state of one entity.</summary>
    /// <returns>The exit code.</returns>
    public static int Print(BackupSections backup, ByteString key, bool asLine)
    {
        EntityRow? found = null;
        if (BackupStates.Read(backup, key, row => found = row, isWholeKey: true).Contains(key))
        {
            WarnOfUnsettled(key);
        }

        if (found is null)
        {
            Console.Error.WriteLine(TerminalText.Escape($"there was no {key.ToStringUtf8()} at that time"));
            return ExitCodes.Failed;
        }

        Console.WriteLine(asLine ? EntityLine.Write(found) : EntityLine.TextOf(found.State));
        return ExitCodes.Done;
    }

    public static void WarnOfUnsettled(ByteString key) => Console.Error.WriteLine(TerminalText.Escape(
        $"check {key.ToStringUtf8()}: a transaction, split or merge was changing it, and the export has what it was before"));

    /// <summary>Null if the command is to read the cluster.</summary>
    public BackupInput? Open(ParseResult parsed, CancellationToken cancellation) => (parsed.GetValue(Backup), parsed.GetValue(Time)) switch
    {
        (null, null) => null,
        (null, _) => throw new ArgumentException("--at needs --backup with the address of the archive"),
        var (address, time) => new BackupInput(address, time, cancellation),
    };
}
