using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(SharedClusters))]
public sealed class HistoryTests(SharedClusters clusters)
{
    [Theory]
    [BothHosts]
    public async Task The_command_draws_a_running_group_and_refuses_an_unknown_one(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        Coordinate written = (await new KvClient(await cluster.ConnectAsync(), new GroupId(1)).PutAsync("colour", "red"u8.ToArray())).Coordinate;

        Task<CliResult> unknown = cluster.RunAsync("history", "--group", "9");
        JsonNode? group = Assert.Single(JsonNode.Parse(await cluster.SucceedsAsync("history", "main", "--json"))!["groups"]!.AsArray());

        Assert.Contains($"{written.Index}", (string?)group!["drawing"], StringComparison.Ordinal);
        Assert.Equal((1, "error: no node that answered hosts the group '9'"), ((await unknown).ExitCode, (await unknown).FirstError));
    }
}
