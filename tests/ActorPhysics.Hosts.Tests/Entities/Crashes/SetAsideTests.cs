using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Testing;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities.Crashes;

/// <summary>What follows once one node has the evidence. <see cref="CrashProcessTests"/> shows how it gets that.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SetAsideTests
{
    [Theory]
    [BothHosts]
    public async Task All_nodes_keep_and_name_the_work_until_an_operator_retries_it(Host host)
    {
        const string Finding = "the request Rebuild to 'catalog/spring' is set aside";
        await using HostCluster cluster = await new HostCluster(host)
        {
            Machines = (_, machines) => machines.AddEntity<Catalog>(Catalog.Name),
            Effects = (_, effects) => CatalogNode.AddFunction(effects),
            Overrides = _ => "actorphysics.effects.max-attempts = 1",
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(2);
        EntityRef catalog = entities.Get<Catalog>("spring");
        Prove(cluster.EntitiesOf(1).Crashes, WorkKind.Handler, "Rebuild");
        Prove(cluster.EntitiesOf(3).Crashes, WorkKind.Call, "Answer<Publish>");
        await UntilAllHaveAsync(cluster, charges: 2);

        await Task.WhenAll(((Route[])[Route.Timer, Route.Message, Route.Function]).Select(route => catalog.AskAsync(new Plan(route))));
        await Eventually.HoldsAsync(async () =>
            (await cluster.SucceedsAsync("entities", "status", Catalog.Name)).AsSpan().Count("is set aside") == 3);
        await AssertSetAsideAsync(() => catalog.AskAsync(new Rebuild()));
        await AssertSetAsideAsync(() => entities.TransactAsync(transaction => transaction.Get<Catalog>("spring").AskAsync(new Rebuild())));
        await entities.Get<Catalog>("other").AskAsync(new Rebuild());
        Assert.Equal(0, await catalog.AskAsync(new Count(0)));

        await Eventually.HoldsAsync(async () => (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        Assert.Matches($"Work set aside\\s+Evidence: {Finding}", (await cluster.RunAsync("diagnose")).Output);
        await UntilDashboardSaysAsync(cluster, Finding);

        await cluster.SucceedsAsync("entities", "retry", Catalog.Name, "spring");
        await UntilAllHaveAsync(cluster, charges: 0);
        await Eventually.HoldsAsync(async () => await catalog.AskAsync(new Count(0)) == 3);
    }

    /// <summary>Four crashes with different contents set the request aside whatever its content.</summary>
    private static void Prove(CrashGuard guard, WorkKind kind, string name) => guard.Learn(
        from end in Enumerable.Range(1, 4)
        let work = new Work(kind, ByteString.CopyFromUtf8("catalog/spring"), name, (ushort)end)
        select new Incident((ulong)end, guard.Evidence.Build, work, CrashRecord.Proof / 2, CrashGuard.NowMs));

    private static Task UntilAllHaveAsync(HostCluster cluster, int charges) => Eventually.HoldsAsync(() =>
        Task.FromResult(Enumerable.Range(1, 3).All(node => cluster.EntitiesOf(node).Crashes.Evidence.Proven.Length == charges)));

    private static async Task AssertSetAsideAsync(Func<Task> call) =>
        Assert.Equal(EntityFailure.SetAside, (await Assert.ThrowsAsync<EntityException>(call)).Failure);

    private static async Task UntilDashboardSaysAsync(HostCluster cluster, string finding)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(cluster.MonitoredOf(1));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", policy => policy.RequireAssertion(_ => true));
        await using WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard("/node").AllowAnonymous().ShowEntitiesTo("all");
        await app.StartAsync(CancellationToken.None);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await Eventually.HoldsAsync(async () =>
        {
            using HttpResponseMessage response = await http.GetAsync($"{app.Urls.Single()}/node/application.json", CancellationToken.None);
            return response.IsSuccessStatusCode
                && JsonNode.Parse(await response.Content.ReadAsStringAsync(CancellationToken.None))!["setAside"]!.AsArray()
                    .Any(row => ((string)row!["description"]!).StartsWith(finding, StringComparison.Ordinal));
        });
    }
}
