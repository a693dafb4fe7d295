using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Accepts that a group's replicas compute other results than its log records.</summary>
internal static class AcceptCommand
{
    public static Command Create()
    {
        var group = new Argument<ulong>("group") { Description = "The halted group's number." };
        var entry = new Argument<ulong>("entry") { Description = "The log entry that the halt message names." };
        var force = new Option<bool>("--force") { Description = "Continue even if a member that does not answer may hold the state that agrees with the log." };
        var access = new ClusterAccess();
        Option<bool> json = JsonText.Option();
        var command = new Command(
            "accept", "Let a group go on with other results and effects than its log records, although callers were told the old ones. Example: actorphysics accept 1 4711")
        {
            group, entry, force, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            NodeId node = await new RecoveryClient(client, new GroupId(parsed.GetValue(group)))
                .AcceptResultsAsync(new LogIndex(parsed.GetValue(entry)), parsed.GetValue(force), cancellation: cancellation).ConfigureAwait(false);
            Console.WriteLine(parsed.GetValue(json)
                ? new JsonObject { ["group"] = parsed.GetValue(group), ["entry"] = parsed.GetValue(entry), ["node"] = node.Value }.ToJsonString()
                : $"group {parsed.GetValue(group)} goes on with the state of node {node.Value}");
            return ExitCodes.Done;
        });
        return command;
    }
}
