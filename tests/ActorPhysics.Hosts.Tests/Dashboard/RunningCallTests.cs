using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Playwright;
using Polly.Timeout;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RunningCallTests(Browser browser) : IClassFixture<Browser>
{
    [Theory]
    [BothHosts]
    public async Task The_command_line_and_the_dashboard_show_running_calls_and_the_time_limit_that_one_has_met(Host host)
    {
        const string Settings = "effects { timeout = 30 m, policies = [ { name = plain, logs-attempts = off } ] }";
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int running = 0;
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => machines.AddEntity<Film>("film"),
            Effects = (_, effects) => effects.AddService<Render>("plain", RenderAsync).AddService<Render>("logged", RenderAsync),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await using WebApplication site = await StartDashboardAsync(cluster);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri(site.Urls.Single()) };
        string[] ids = ["logged", "plain"];
        await Task.WhenAll(ids.Select(id => cluster.EntitiesOf(1).Get<Film>(id).AskAsync(new Render(), cancellation: CancellationToken.None)));
        await HostCluster.UntilAsync(() => Task.FromResult(Volatile.Read(ref running) == ids.Length));

        JsonArray listed = JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["running"]!.AsArray();
        Assert.Equal(
            ["film/logged 1 2", "film/plain 1 2"],
            listed.Select(call => $"{call!["owner"]} {call["node"]} {call["attempt"]}").Order(StringComparer.Ordinal));
        await HostCluster.UntilAsync(async () => (await ReadRunningAsync("application.json"))?.Count == ids.Length);
        foreach (string id in ids)
        {
            string shown = await cluster.SucceedsAsync("entities", "show", "film", id);
            Assert.Matches($@"running:\s+Render from film/{id} to {id}, attempt 2 on n1 for \d+ s\s+failing:\s+film/{id}.*AttemptTimeout", shown);
            await HostCluster.UntilAsync(async () => await ReadRunningAsync($"entity.json?type=film&id={id}") is [{ } call]
                && $"{call["destination"]} {call["node"]} {call["attempt"]}" == $"{id} n1 2");
        }

        await HostCluster.UntilAsync(async () => (await ReadAsync("application.json"))?["deliveries"]!.AsArray()
            .Select(row => $"{row!["destination"]} {row["failures"]![0]!["count"]}")
            .ToArray() is ["logged 1", "plain 1"]);

        release.SetResult();
        await HostCluster.UntilAsync(async () => !(await cluster.SucceedsAsync("outbox")).Contains("running", StringComparison.Ordinal));

        Task RenderAsync(Render render, CallAttempt call)
        {
            if (call.Number == 1)
            {
                throw new AggregateException(new TimeoutRejectedException());
            }

            Interlocked.Increment(ref running);
            return release.Task.WaitAsync(call.Cancellation);
        }

        async Task<JsonArray?> ReadRunningAsync(string view) =>
            (await ReadAsync(view))?["running"]!["rows"]!.AsArray();

        async Task<JsonNode?> ReadAsync(string view)
        {
            using HttpResponseMessage response = await http.GetAsync($"/dashboard/{view}", CancellationToken.None);
            string body = await response.Content.ReadAsStringAsync(CancellationToken.None);
            return response.IsSuccessStatusCode ? JsonNode.Parse(body) : null;
        }
    }

    [BrowserFact]
    public async Task The_call_of_a_killed_node_is_marked_before_its_shard_gives_it_up()
    {
        const string Settings = "effects { timeout = 30 m, max-silence = 10 m }";
        var runner = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using HostCluster cluster = await new HostCluster(Host.Standalone, settings: Settings)
        {
            Machines = (_, machines) => machines.AddEntity<Film>("film"),
            Effects = (node, effects) => effects.AddService<Render>("farm", (_, call) =>
            {
                runner.TrySetResult(node);
                return new TaskCompletionSource().Task.WaitAsync(call.Cancellation);
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await cluster.EntitiesOf(1).Get<Film>("farm").AskAsync(new Render(), cancellation: CancellationToken.None);
        int victim = await runner.Task.WaitAsync(Eventually.Patience, CancellationToken.None);
        await using WebApplication site = await StartDashboardAsync(cluster, node: (victim % 3) + 1);
        IPage page = await browser.OpenAsync($"{site.Urls.Single()}/dashboard/", width: 1280);
        ILocator where = page.Locator("#running td[data-label=Node]");
        await Expect(where).ToHaveTextAsync($"n{victim}");

        await cluster.KillAsync(victim);

        await Expect(where).ToContainTextAsync($"n{victim} does not answer");
        Assert.Empty(browser.Problems);
    }

    private static async Task<WebApplication> StartDashboardAsync(HostCluster cluster, int node = 1)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(cluster.MonitoredOf(node));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", policy => policy.RequireAssertion(_ => true));
        WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard("/dashboard").AllowAnonymous().ShowEntitiesTo("all");
        await app.StartAsync(CancellationToken.None);
        return app;
    }

    public sealed record Render;

    public sealed class FilmState;

    public sealed class Film : Entity<FilmState>
    {
        public void Handle(Render render) => Call(Id, render);
    }
}
