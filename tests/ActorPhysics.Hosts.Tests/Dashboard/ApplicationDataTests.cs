using System.Net;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Overload;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ApplicationDataTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _http.Dispose();

    [Theory]
    [BothHosts]
    public async Task Through_a_node_or_a_client_it_adds_up_all_nodes_pages_through_entities_and_names_a_missing_node(Host host)
    {
        await using HostCluster cluster =
            await new HostCluster(host) { Machines = (_, machines) => machines.AddEntity<Parcel>("parcel") }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        string[] ids = [.. Enumerable.Range(10, 30).Select(number => $"p{number}")];
        await Task.WhenAll(ids.Select(id => entities.Get<Parcel>(id).AskAsync(new Weigh(1))));
        await Task.WhenAll(Enumerable.Range(0, 25).Select(_ => entities.Get<Parcel>("p17").AskAsync(new Label("fragile"))));
        await Assert.ThrowsAsync<RefusedException>(() => entities.Get<Parcel>("p10").AskAsync(new Weigh(0)));
        await Assert.ThrowsAsync<EntityException>(() => entities.Get<Parcel>("p10").AskAsync(new Weigh(-1)));
        AdmissionClient.CountRefusal(cluster.EntitiesOf(1));
        AdmissionClient.CountRefusal(cluster.EntitiesOf(2));

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(cluster.MonitoredOf(1));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", policy => policy.RequireAssertion(_ => true));
        await using WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard("/node").AllowAnonymous().ShowEntitiesTo("all");
        app.MapActorPhysicsDashboard(await cluster.ConnectAsync(), "/client").AllowAnonymous().ShowEntitiesTo("all");
        await app.StartAsync(CancellationToken.None);

        foreach (string site in (string[])[$"{app.Urls.Single()}/node", $"{app.Urls.Single()}/client"])
        {
            JsonNode view = await ReadAsync($"{site}/application.json?type=parcel&request=Weigh", each => (int)each["countedNodes"]! == 3);
            JsonNode figures = view["total"]!["figures"]!;
            Assert.Equal((30, 1, 1), ((int)figures["done"]!, (int)figures["refused"]!, (int)figures["failed"]!));
            Assert.Equal(30, view["steps"]!.AsArray().Sum(step => (int)step!["done"]!));
            JsonNode? refused = view["failedRequests"]!.AsArray().Single(row => $"{row!["cause"]}" == "NotAdmitted");
            Assert.Equal(2, (int)refused!["count"]!);

            JsonNode first = await ReadAsync($"{site}/search.json?type=parcel&prefix=p");
            JsonNode second = await ReadAsync($"{site}/search.json?type=parcel&prefix=p&after={first["next"]}");
            Assert.Equal(ids, first["rows"]!.AsArray().Concat(second["rows"]!.AsArray()).Select(row => (string)row!["entity"]!["id"]!));
            Assert.Null(second["next"]);

            JsonNode newest = await ReadAsync($"{site}/entity.json?type=parcel&id=p17");
            JsonNode older = await ReadAsync($"{site}/entity.json?type=parcel&id=p17&before={newest["events"]!.AsArray()[^1]!["number"]}");
            IEnumerable<int> numbers = newest["events"]!.AsArray().Concat(older["events"]!.AsArray()).Select(each => (int)each!["number"]!);
            Assert.Equal(Enumerable.Range(1, 25).Reverse(), numbers);
            Assert.Equal((true, false), ((bool)newest["hasOlderEvents"]!, (bool)older["hasOlderEvents"]!));
        }

        string node = $"{app.Urls.Single()}/node";
        await cluster.SucceedsAsync("entities", "delete", "parcel", "p17", "--force", "--erase");
        JsonNode erased = await ReadAsync($"{node}/entity.json?type=parcel&id=p17", each => each["state"] is null);
        Assert.DoesNotContain("fragile", erased.ToJsonString());

        foreach (string mistake in (string[])["type=$consumer&id=a", "type=parcel", "id=a", "type=parcel&id=%00", "type=parcel&id=a&before=-1"])
        {
            using HttpResponseMessage response = await _http.GetAsync($"{node}/entity.json?{mistake}", CancellationToken.None);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        }

        await cluster.KillAsync(3);
        JsonNode partial = await ReadAsync($"{node}/application.json", each => (int)each["countedNodes"]! == 2);
        Assert.Single(partial["gaps"]!.AsArray());
    }

    /// <summary>Asks until the answer is as wanted, since a busy node may miss a poll.</summary>
    private async Task<JsonNode> ReadAsync(string url, Func<JsonNode, bool>? isWanted = null)
    {
        string body = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                using HttpResponseMessage response = await _http.GetAsync(url);
                body = await response.Content.ReadAsStringAsync();
                return response.IsSuccessStatusCode && isWanted?.Invoke(JsonNode.Parse(body)!) != false;
            },
            () => $"{url}: {body}");
        return JsonNode.Parse(body)!;
    }
}
