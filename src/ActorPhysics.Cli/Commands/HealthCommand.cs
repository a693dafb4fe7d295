using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>Tells a script, by the exit code, whether every group has a quorum.</summary>
internal static class HealthCommand
{
    public static Command Create()
    {
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        var strict = new Option<bool>("--strict")
        {
            Description = "Also exit with 1 if a node or a replica is out of service or out of room, or a group lacks copies.",
        };
        var access = new ClusterAccess();
        var command = new Command("health", "Exit with 0 if every group has a leader and a quorum with disk space. Example: actorphysics health --strict") { json, strict };
        access.AddTo(command, withGroup: false);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using ActorPhysicsClient client = await access.ConnectAsync(parsed, cancellation);
            Health health = await EvaluateAsync(client, cancellation);
            if (parsed.GetValue(json))
            {
                JsonText.Print(new JsonObject
                {
                    ["health"] = health.Level.ToString().ToLowerInvariant(),
                    ["problems"] = JsonText.ArrayOf(health.Problems, problem => problem.Description),
                });
            }
            else
            {
                Console.WriteLine(health);
            }

            bool passes = parsed.GetValue(strict) ? health.IsSound : health.Level != HealthLevel.Unhealthy;
            return passes ? ExitCodes.Done : ExitCodes.Failed;
        });
        return command;
    }

    private static async Task<Health> EvaluateAsync(ActorPhysicsClient client, CancellationToken cancellation)
    {
        NodeStatus[] answers = AnswersIn(await client.StatusAsync(cancellation: cancellation));
        Health health = Health.OfCluster(answers);
        if (health.Level == HealthLevel.Unhealthy)
        {
            return health;
        }

        // All nodes may answer although none runs a shard.
        List<GroupId> expected = await ExpectedGroupsAsync(client, answers, cancellation);
        GroupId[] missing = [.. expected.Except(GroupView.AllOf(answers).Select(group => group.Id))];

        // A split may have added them since the nodes answered.
        health = missing is [] ? health : Health.OfCluster(AnswersIn(await client.StatusAsync(cancellation: cancellation)), missing);
        return health.With(await CountCopiesAsync(client, answers, cancellation));
    }

    private static async Task<IEnumerable<HealthProblem>> CountCopiesAsync(
        ActorPhysicsClient client, NodeStatus[] answers, CancellationToken cancellation)
    {
        if (answers.All(status => status.ConfigGroup == default))
        {
            return CopyCount.Problems(answers, spaces: [], answers.Length);
        }

        var control = new ControlClient(client);
        int nodes = (await control.NodesAsync(cancellation)).Count(answer => !answer.Node.Draining);
        return CopyCount.Problems(answers, (await control.SpacesAsync(cancellation)).Where(space => space.Stage == SpaceStage.Serving), nodes);
    }

    /// <exception cref="ClusterUnreachableException">There are none.</exception>
    public static NodeStatus[] AnswersIn(IReadOnlyCollection<Client.NodeReport> reports) => reports.Select(report => report.Status).OfType<NodeStatus>().ToArray() is [_, ..] answers
        ? answers
        : throw new ClusterUnreachableException($"No node answered. {string.Join(' ', reports.Select(report => report.Trouble))}");

    /// <summary>The groups of all spaces; empty unless the config group has a leader.</summary>
    public static async Task<List<GroupId>> ExpectedGroupsAsync(ActorPhysicsClient client, NodeStatus[] answers, CancellationToken cancellation)
    {
        if (!GroupView.AllOf(answers).Any(group => group.Id == group.Leader?.Node.ConfigGroup))
        {
            return [];
        }

        // Only the config group knows of a shard whose nodes are all down.
        var control = new ControlClient(client);
        var shards = new List<GroupId>();
        foreach (SpaceSummary space in await control.SpacesAsync(cancellation))
        {
            if (space.Stage == SpaceStage.Serving && await control.DescribeAsync(space.Settings.Name, cancellation) is { } view)
            {
                shards.AddRange(view.Map.Shards.Select(shard => shard.Group));
            }
        }

        return shards;
    }
}
