using System.Net;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WaitingPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const int Parcels = 60;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-waiting-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private string Backup => Path.Combine(_folder.FullName, "night.backup");

    public void Dispose()
    {
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [BothHosts]
    public async Task Pages_share_a_reading_and_the_download_has_the_lines_of_the_command(Host host)
    {
        await using HostCluster cluster = await StartAsync(host, nodes: 3);
        await PutBackAsync(cluster);
        await using WebApplication app = await ServeAsync(cluster);
        string site = $"{app.Urls.Single()}/open";

        JsonNode first = await ReadAsync($"{site}/waiting.json");
        Assert.Contains($"of {Parcels} entities", (string?)first["lost"]![0], StringComparison.Ordinal);
        await ShipAsync(cluster, "p1");
        JsonNode second = await ReadAsync($"{site}/waiting.json?page=2&readAt={first["readAtMs"]}");
        Assert.Equal(
            Enumerable.Range(1, Parcels).Select(number => $"parcel/p{number}").Order(StringComparer.Ordinal),
            first["calls"]!.AsArray().Concat(second["calls"]!.AsArray()).Select(call => (string?)call!["entity"]));
        Assert.Equal(Parcels + 1, (int)(await ReadAsync($"{site}/waiting.json"))["matches"]!);

        CliResult command = await cluster.RunAsync("waiting", "--json");
        Assert.Equal(Parcels + 1, command.Output.Count('\n'));
        Assert.Equal(command.Output, await _http.GetStringAsync($"{site}/waiting.jsonl", CancellationToken.None));
        foreach (string path in (string[])["waiting.json", "waiting.jsonl"])
        {
            using HttpResponseMessage response =
                await _http.GetAsync($"{app.Urls.Single()}/figures/{path}", CancellationToken.None);
            Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        }
    }

    [BrowserFact]
    public async Task After_a_restore_the_page_leads_to_what_waits_and_notices_the_release()
    {
        await using (HostCluster old = await StartAsync(Host.Standalone, nodes: 1))
        {
            await BackUpAsync(old);
        }

        string restored = Path.Combine(_folder.FullName, "restored");
        await CommandLine.RunAsync("restore", Backup, "--with-erased", "--data", restored);
        string settings = await File.ReadAllTextAsync(Path.Combine(restored, "restore.conf"));
        await using HostCluster cluster = await StartAsync(Host.Akka, nodes: 1, settings);
        await using WebApplication app = await ServeAsync(cluster);

        IPage page = await browser.OpenAsync($"{app.Urls.Single()}/open/", width: 360);
        await Expect(page.Locator("#destinations")).ToContainTextAsync("awaits a release");
        await page.ClickAsync("#rewind-notice a");
        await Expect(page.Locator("#lost")).ToContainTextAsync("restore: the history from 2");
        await page.ClickAsync("#waiting-pager >> text=Next");
        await Expect(page.Locator("#waiting-pager")).ToContainTextAsync($"51–{Parcels} of {Parcels}");
        await page.FillAsync("#find", "parcel/p17");
        await Expect(page.Locator("#waiting-calls td a")).ToHaveTextAsync(["p17"]);
        Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 360);

        await ShipAsync(cluster, "p17");
        await page.ClickAsync("#read-again");
        await Expect(page.Locator("#waiting-calls td a")).ToHaveTextAsync(["p17", "p17"]);
        await cluster.SucceedsAsync("waiting", "release", "--all");
        await Expect(page.Locator("#lost")).ToHaveTextAsync("Nothing waits for a release.");
        Assert.Empty(browser.Problems);
    }

    private static async Task<HostCluster> StartAsync(Host host, int nodes, string restore = "")
    {
        string members = $"group-defaults.members = [{string.Join(',', Enumerable.Range(1, nodes))}]";
        HostCluster cluster = await new HostCluster(host, nodes, members)
        {
            Machines = (_, machines) => machines.AddEntity<Parcel>("parcel"),
            Effects = (_, effects) => Parcel.AddCarriers(effects),
            Overrides = _ => restore,
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    private static Task ShipAsync(HostCluster cluster, string id) =>
        cluster.EntitiesOf(1).Get<Parcel>(id).AskAsync(new Ship("slow"));

    /// <summary>The site at /open shows entities, and the one at /figures does not.</summary>
    private static async Task<WebApplication> ServeAsync(HostCluster cluster)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(cluster.MonitoredOf(1));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", policy => policy.RequireAssertion(_ => true));
        WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapActorPhysicsDashboard("/open").AllowAnonymous().ShowEntitiesTo("all");
        app.MapActorPhysicsDashboard("/figures").AllowAnonymous();
        await app.StartAsync(CancellationToken.None);
        return app;
    }

    private async Task BackUpAsync(HostCluster cluster)
    {
        await Task.WhenAll(Enumerable.Range(1, Parcels).Select(number => ShipAsync(cluster, $"p{number}")));
        await cluster.SucceedsAsync("backup", Backup);
    }

    private async Task PutBackAsync(HostCluster cluster)
    {
        await BackUpAsync(cluster);
        string file = Path.Combine(_folder.FullName, "parcels.jsonl");
        string lines = await cluster.SucceedsAsync("entities", "export", "parcel", "--backup", Backup);
        await File.WriteAllTextAsync(file, lines);
        await cluster.SucceedsAsync("entities", "import", file, "--force");
    }

    private async Task<JsonNode> ReadAsync(string url) => JsonNode.Parse(await _http.GetStringAsync(url))!;
}
