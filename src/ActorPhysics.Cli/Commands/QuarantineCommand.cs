using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Quarantines the command at which a group has halted.</summary>
internal static class QuarantineCommand
{
    public static Command Create()
    {
        var group = new Argument<ulong>("group") { Description = "The halted group's number." };
        var entry = new Argument<ulong>("entry") { Description = "The log entry that the halt message names." };
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Continue even if the entry may have been applied and acknowledged before a restart, or by a former member.",
        };
        var access = new ClusterAccess();
        Option<bool> json = JsonText.Option();
        var command = new Command("quarantine", "Skip the command at which every replica of a group has halted. Example: actorphysics quarantine 1 4711")
        {
            group, entry, acceptLoss, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            EntryOrdinal ordinal = await new RecoveryClient(client, new GroupId(parsed.GetValue(group)))
                .QuarantineAsync(new LogIndex(parsed.GetValue(entry)), parsed.GetValue(acceptLoss), cancellation: cancellation).ConfigureAwait(false);
            Console.WriteLine(parsed.GetValue(json)
                ? new JsonObject { ["group"] = parsed.GetValue(group), ["entry"] = parsed.GetValue(entry), ["command"] = ordinal.Value }.ToJsonString()
                : $"command #{ordinal.Value} of entry {parsed.GetValue(entry)} is quarantined; the entry's other commands are kept");
            return ExitCodes.Done;
        });
        return command;
    }
}
