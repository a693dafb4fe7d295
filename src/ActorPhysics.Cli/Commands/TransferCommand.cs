using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Hands a group's leadership over.</summary>
internal static class TransferCommand
{
    public static Command Create()
    {
        var group = new Argument<ulong>("group") { Description = "The group's number." };
        var node = new Argument<string>("node") { Description = "The number of the new leader's node, as 2 or n2." };
        var access = new ClusterAccess();
        Option<bool> json = JsonText.Option();
        var command = new Command("transfer-leadership", "Hand the leadership of a group to another node. Example: actorphysics transfer-leadership 1 2")
        {
            group, node, json,
        };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            var target = new NodeId(ControlCommandLine.NumberOf(parsed.GetRequiredValue(node), "n", "node"));
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            await client.TransferLeadershipAsync(new GroupId(parsed.GetValue(group)), target, cancellation: cancellation).ConfigureAwait(false);
            Console.WriteLine(parsed.GetValue(json)
                ? new JsonObject { ["group"] = parsed.GetValue(group), ["target"] = target.Value }.ToJsonString()
                : $"leadership of group {parsed.GetValue(group)} was handed over; {target} was asked to lead");
            return ExitCodes.Done;
        });
        return command;
    }
}
