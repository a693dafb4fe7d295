using System.Text.Json.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DashboardDataTests
{
    [Fact]
    public async Task Through_a_client_it_shows_traffic_a_causal_space_and_a_shard_whose_only_node_is_down()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, settings: "spaces = [ { name = lone, replicas = 1, shards = 1 }, { name = carts, mode = causal } ]").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard(client).AllowAnonymous();
        await app.StartAsync(CancellationToken.None);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var kv = new KvClient(client, new GroupId(1));
        JsonNode view = null!;

        await HostCluster.UntilAsync(async () => (await new ControlClient(client).SpacesAsync(cancellation: CancellationToken.None)).Count(space => space.Stage == SpaceStage.Serving) == 2);
        await UntilAsync(() => Group("lone/sh1")?["leader"] is not null && CausalMembers() == 3
            && ((string[])["writes", "reads", "latencyMs"]).All(figure => (double?)Group("main")?[figure] > 0));
        await cluster.KillAsync(((string)Group("lone/sh1")!["leader"]!)[^1] - '0');

        await UntilAsync(() => (string?)Group("lone/sh1")?["state"] == "no quorum" && (string?)Group("main")?["state"] == "degraded" && CausalMembers() == 2);
        Assert.NotEmpty(view["findings"]!.AsArray());
        Assert.DoesNotContain(view["checked"]!.AsArray(), line => ((string)line!).StartsWith("0 node", StringComparison.Ordinal));

        JsonNode? Group(string name) => view["groups"]!.AsArray().FirstOrDefault(group => (string?)group!["name"] == name);

        int? CausalMembers() => (int?)view["causalSpaces"]!.AsArray().FirstOrDefault()?["running"];

        Task UntilAsync(Func<bool> condition) => Eventually.HoldsAsync(
            async () =>
            {
                await kv.AddAsync("count", 1, cancellation: CancellationToken.None);
                await kv.GetAsync("count", cancellation: CancellationToken.None);
                view = JsonNode.Parse(await http.GetStringAsync($"{app.Urls.Single()}/actorphysics/cluster.json", CancellationToken.None))!;
                return condition();
            },
            () => view.ToJsonString());
    }
}
