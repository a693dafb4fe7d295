using System.CommandLine;
using System.CommandLine.Parsing;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Cli.Commands;

/// <summary>Shows the nodes as the config group knows them, and empties or removes one.</summary>
internal static class NodesCommand
{
    public static Command Create()
    {
        Command command = CreateList("nodes", "actorphysics nodes");
        command.Subcommands.Add(CreateList("list", "actorphysics nodes list"));
        command.Subcommands.Add(CreateRemove());
        command.Subcommands.Add(CanStopCommand.Create());
        foreach (Command subcommand in command.Subcommands)
        {
            // They would be ignored, and the command would go to another cluster.
            subcommand.Validators.Add(result =>
            {
                if (((CommandResult)result.Parent!).Children.OfType<OptionResult>().Any(option => !option.Implicit))
                {
                    result.AddError($"put the options after '{subcommand.Name}'");
                }
            });
        }

        return command;
    }

    private static Command CreateList(string name, string example)
    {
        var line = new ControlCommandLine();
        Command command = line.ThatAsks(new Command(
            name,
            "Show each node's address, zone, weight, condition and last contact, its number of replicas in spaces, and how many groups it leads. "
            + $"'status' also shows the replicas of groups from the settings. Example: {example}"));
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await line.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            var nodes = await new ControlClient(client).NodesAsync(cancellation).ConfigureAwait(false);
            var reports = await client.StatusAsync(cancellation: cancellation).ConfigureAwait(false);
            ControlText.Print(nodes, reports, line.IsJson(parsed));
            return ExitCodes.Done;
        });
        return command;
    }

    private static Command CreateRemove()
    {
        var node = new Argument<string>("node") { Description = "A node's number or name." };
        var force = new Option<bool>("--force") { Description = "Give up what only a dead node may have: writes to causal spaces, and configured groups of which no replica answers." };
        var line = new ControlCommandLine();
        Command command = line.ThatChanges(
            new Command("remove", "Move all replicas off a node, wait until it has stopped, and free its name and address. Example: actorphysics nodes remove n3") { node, force });
        command.SetAction((parsed, cancellation) =>
        {
            return line.ChangeAsync(
                parsed,
                async control => TextOf(await control.PlanRemovalAsync(await FindAsync(control).ConfigureAwait(false), parsed.GetValue(force), cancellation).ConfigureAwait(false)),
                async (control, progress) => await control.RemoveNodeAsync(
                    await FindAsync(control).ConfigureAwait(false), parsed.GetValue(force), progress, line.WaitOf(parsed), cancellation).ConfigureAwait(false),
                cancellation);

            // A node that is removed already, or has never reported, is known only by its number.
            async Task<NodeId> FindAsync(ControlClient control) =>
                (await control.NodesAsync(cancellation).ConfigureAwait(false)).FirstOrDefault(answer => answer.Node.Name == parsed.GetValue(node))?.Node.Node
                ?? new NodeId(ControlCommandLine.NumberOf(parsed.GetValue(node)!, "n", "node's name or"));
        });
        return command;
    }

    private static string TextOf(RemovalPlan plan) => plan.Refusal is { } refusal
        ? throw new ArgumentException(refusal)
        : string.Join("; ", plan.Changes.Select(change => change.Text).Prepend($"{plan.Replicas} replicas of spaces would move").Append(plan.Obstacle).OfType<string>());

    public static Command CreateDrain()
    {
        var node = new Argument<string>("node") { Description = "A node's number or name." };
        var undo = new Option<bool>("--undo") { Description = "Let the node receive replicas again." };
        var line = new ControlCommandLine();
        Command command = line.ThatChanges(new Command("drain", "Move the replicas of all spaces off a node and place no new ones on it. Example: actorphysics drain n2") { node, undo });
        command.SetAction((parsed, cancellation) =>
        {
            bool drain = !parsed.GetValue(undo);
            return line.ChangeAsync(
                parsed,
                async control =>
                {
                    NodeRecord record = await FindAsync(control).ConfigureAwait(false);
                    int replicas = (await control.NodesAsync(cancellation).ConfigureAwait(false)).First(answer => answer.Node.Node == record.Node).Replicas;
                    return drain
                        ? $"{replicas} replicas would leave {record.Name}, which {(record.Draining ? "is being drained already" : "would receive no new ones")}"
                        : $"{record.Name} {(record.Draining ? "would be given replicas again" : "is not being drained")}";
                },
                async (control, progress) => await control.DrainAsync(
                    (await FindAsync(control).ConfigureAwait(false)).Node, drain, progress, line.WaitOf(parsed), cancellation).ConfigureAwait(false),
                cancellation);

            Task<NodeRecord> FindAsync(ControlClient control) => ControlCommandLine.NodeOfAsync(control, parsed.GetValue(node)!, cancellation);
        });
        return command;
    }
}
