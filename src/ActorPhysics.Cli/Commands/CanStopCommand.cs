using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Tells a script, by the exit code, whether the cluster would go on serving without a node.</summary>
internal static class CanStopCommand
{
    private const int MaxObstaclesInText = 20;

    public static Command Create()
    {
        const string Description = "Exit with 0 if every group of a node would keep its quorum without it. Example: actorphysics nodes can-stop n2";
        var name = new Argument<string>("node") { Description = "The node's name or id." };
        var line = new ControlCommandLine();
        Command command = line.ThatAsks(new Command("can-stop", Description) { name });
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await line.ConnectAsync(parsed, cancellation);
            NodeStatus[] answers = HealthCommand.AnswersIn(await client.StatusAsync(cancellation: cancellation));
            NodeId node = Find(parsed.GetValue(name)!, answers);
            List<GroupId> shards = await HealthCommand.ExpectedGroupsAsync(client, answers, cancellation);
            string[] obstacles = [.. StopCheck.Obstacles(node, answers, shards.Union(answers.SelectMany(status => status.ConfiguredGroups)))];
            if (line.IsJson(parsed))
            {
                JsonText.Print(new JsonObject { ["canStop"] = obstacles is [], ["obstacles"] = JsonText.ArrayOf(obstacles, each => each) });
            }
            else
            {
                Print(node, obstacles);
            }

            return obstacles is [] ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    // The nodes know each other also without a config group, and while it has no quorum.
    private static NodeId Find(string text, NodeStatus[] answers)
    {
        ClusterNodeStatus[] nodes = [.. answers.SelectMany(status => status.Nodes).DistinctBy(node => node.Node)];
        return nodes.Where(node => node.Name == text).Concat(nodes.Where(node => node.Node.Value == ControlCommandLine.TryNumberOf(text, "n")))
            .Select(node => (NodeId?)node.Node).FirstOrDefault()
            ?? throw new ArgumentException($"the cluster has no node '{text}'; it has {string.Join(", ", nodes.Select(node => node.Name))}");
    }

    private static void Print(NodeId node, string[] obstacles)
    {
        Console.WriteLine(obstacles is [] ? $"{node} can be stopped now" : $"{node} cannot be stopped now");
        foreach (string obstacle in obstacles.Take(MaxObstaclesInText))
        {
            Console.WriteLine(obstacle);
        }

        if (obstacles.Length > MaxObstaclesInText)
        {
            Console.WriteLine($"and {obstacles.Length - MaxObstaclesInText} more");
        }
    }
}
