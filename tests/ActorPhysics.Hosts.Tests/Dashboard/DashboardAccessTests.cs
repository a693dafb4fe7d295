using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Http;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DashboardAccessTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const string Pattern = "node-{node}.test";

    private readonly CertificateMaker _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [BothHosts]
    public async Task A_viewer_sees_what_its_certificate_or_the_application_allows(Host host)
    {
        TlsOptions files = _certificates.Issue("node", ["node-1.test"]);
        string settings = $$"""
            transport.tls { enabled = true, certificate = {{Quoted.Hocon(files.CertificatePath)}}, key = {{Quoted.Hocon(files.KeyPath!)}}, ca = {{Quoted.Hocon(files.AuthorityPath)}}, node-name-pattern = "{{Pattern}}" }
            """;
        const string Grants = "access.grants = [ { client = admin, role = admin }, { client = reader, role = read, group = mail }, { client = other, role = admin, group = shop-2 } ]";
        await using var shop = new ShopApplication(host, groups: 2, $"{settings}\n{Grants}");
        shop.App.MapActorPhysicsDashboard();
        shop.App.MapActorPhysicsDashboard("/staff").RequireAuthorization();
        shop.App.MapActorPhysicsDashboard("/open").AllowAnonymous();
        await shop.App.StartAsync(CancellationToken.None);
        Coordinate written = await shop.EmitAsync("customer-7", new ClientTlsOptions
        {
            Certificate = Issue("admin"),
            TrustedRoots = [X509CertificateLoader.LoadCertificateFromFile(_certificates.AuthorityPath)],
            NodeNamePattern = Pattern,
        });

        foreach (string path in (string[])["", "cluster.json", "group.json?group=1"])
        {
            await GetAsync($"{shop.Url}/actorphysics/{path}", HttpStatusCode.Forbidden, "RequireAuthorization");
            await GetAsync($"{shop.Url}/staff/{path}", HttpStatusCode.Unauthorized);
        }

        JsonNode entry = JsonNode.Parse(await GetAsync($"{shop.Url}/open/group.json?group=1&entry={written.Index}", HttpStatusCode.OK, "acknowledgements"))!["entry"]!;
        Assert.Equal((written.ToString(), "committed"), ((string?)entry["coordinate"], (string?)entry["fate"]));
        await GetAsync($"{shop.Url}/open/group.json?group=1&entry={ulong.MaxValue}", HttpStatusCode.OK, "absent");
        await GetAsync($"{shop.Url}/open/group.json?group=1&entry=-1", HttpStatusCode.BadRequest);
        await GetAsync($"{shop.Url}/open/group.json?group=9", HttpStatusCode.NotFound);

        int[] ports = LoopbackPorts.Find(2);
        IMonitoredNode node = shop.App.Services.GetService<IMonitoredNode>() ?? shop.App.Services.GetRequiredService<ActorSystem>().GetActorPhysics();
        await using MonitoringEndpoint secure = await StartAsync(ports[0], $"{settings}, http.always-tls = true");
        await using MonitoringEndpoint plain = await StartAsync(ports[1], settings);
        secure.Watch(node);
        plain.Watch(node.GetStatusAsync);
        string url = $"https://127.0.0.1:{ports[0]}/group.json?group=1";
        await GetAsync($"http://127.0.0.1:{ports[1]}/cluster.json", HttpStatusCode.Forbidden, "always-tls", host: "localhost");
        await GetAsync($"http://127.0.0.1:{ports[1]}/cluster.json", HttpStatusCode.Forbidden, "as localhost");
        await GetAsync(url, HttpStatusCode.Forbidden, "certificate");
        await GetAsync(url, HttpStatusCode.Forbidden, "lacks the role read", "stranger");
        Assert.Empty(JsonNode.Parse(await GetAsync(url, HttpStatusCode.OK, "lacks the role read in group", "other"))!["lines"]!.AsArray());
        Assert.DoesNotContain("customer-7", await GetAsync(url, HttpStatusCode.OK, "acknowledgements", "reader"), StringComparison.Ordinal);
        Assert.DoesNotContain("payload", await GetAsync(url, HttpStatusCode.OK, "customer-7", "admin"), StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Entities_need_a_certificate_with_the_role_read_and_dead_letters_the_role_admin()
    {
        string settings = SettingsWithRoles();
        await using HostCluster cluster = NewCluster(settings);
        await StartWithDeadLetterAsync(cluster);
        int port = LoopbackPorts.Find(1)[0];
        await using MonitoringEndpoint endpoint = await StartAsync(port, $"{settings}, http.always-tls = true");
        endpoint.Watch(cluster.MonitoredOf(1));

        foreach (string path in (string[])["application.json", "search.json?type=parcel", "entity.json?type=parcel&id=anna"])
        {
            string url = $"https://127.0.0.1:{port}/{path}";
            bool isSearch = path.StartsWith("search", StringComparison.Ordinal);
            await GetAsync(url, HttpStatusCode.Forbidden, "certificate");
            await GetAsync(url, HttpStatusCode.Forbidden, "lacks the role read in space", "other");
            await GetAsync(url, HttpStatusCode.OK, isSearch ? "secret" : "out of business", "admin");
            string read = await GetAsync(url, HttpStatusCode.OK, path == "application.json" ? "Label" : "secret", "reader");
            Assert.DoesNotContain("out of business", read);
        }

        string waiting = $"https://127.0.0.1:{port}/waiting.json";
        await GetAsync(waiting, HttpStatusCode.Forbidden, "lacks the role admin in the whole cluster", "reader");
        await GetAsync(waiting, HttpStatusCode.Forbidden, "lacks the role admin in the whole cluster", "other");
        await GetAsync(waiting, HttpStatusCode.OK, "lost", "admin");
    }

    [BrowserFact]
    public async Task In_a_browser_each_certificate_sees_what_its_roles_allow_and_why_the_rest_is_missing()
    {
        string settings = SettingsWithRoles();
        await using HostCluster cluster = NewCluster(settings);
        await StartWithDeadLetterAsync(cluster);
        int port = LoopbackPorts.Find(1)[0];
        await using MonitoringEndpoint endpoint = await StartAsync(port, $"{settings}, http.always-tls = true");
        endpoint.Watch(cluster.MonitoredOf(1));

        IPage page = await OpenAsync("admin");
        await Expect(page.Locator("#dead-letters")).ToContainTextAsync("out of business");

        page = await OpenAsync("reader");
        await Expect(page.Locator("#recent-failures")).ToContainTextAsync("1 of 1 attempt failed");
        await Expect(page.Locator("#dead-letters")).ToContainTextAsync("lacks the role admin");
        await page.ClickAsync("#types a");
        await page.ClickAsync("#found td a");
        await Expect(page.Locator("#state")).ToContainTextAsync("secret");
        Assert.DoesNotContain("out of business", await page.ContentAsync());
        Assert.Empty(browser.Problems);

        page = await OpenAsync("other");
        await Expect(page.Locator("#application-gaps")).ToContainTextAsync("lacks the role read");
        await Expect(page.Locator("#summary")).Not.ToContainTextAsync("failure");
        await page.ClickAsync("#tabs >> text=Cluster");
        await Expect(page.Locator("#nodes")).ToContainTextAsync("n1");
        Assert.DoesNotContain("parcel", await page.ContentAsync());
        Assert.Empty(browser.Problems);

        Task<IPage> OpenAsync(string viewer)
        {
            TlsOptions files = _certificates.Issue(viewer, [viewer]);
            string origin = $"https://127.0.0.1:{port}";
            ClientCertificate own =
                new() { Origin = origin, CertPath = files.CertificatePath, KeyPath = files.KeyPath };
            return browser.OpenAsync($"{origin}/", width: 1280, own);
        }
    }

    [Fact]
    public async Task Without_TLS_a_mapped_page_needs_a_rule_and_the_nodes_own_needs_the_token()
    {
        await using var service = new ParcelService();
        service.App.MapActorPhysicsDashboard();
        await service.App.StartAsync(CancellationToken.None);
        await service.Entities.Get<Parcel>("anna").AskAsync(new Label("secret"));

        await GetAsync($"{service.Url}/actorphysics/cluster.json", HttpStatusCode.Forbidden, "RequireAuthorization",
            host: "localhost");
        foreach (string path in (string[])["cluster.json?", "group.json?group=1000&", "search.json?type=parcel&",
            "entity.json?type=parcel&id=anna&", "waiting.json?", "waiting.jsonl?"])
        {
            string url = $"{service.MonitoringUrl}/{path}";
            await GetAsync(url, HttpStatusCode.Forbidden, "token", host: "localhost");
            await GetAsync($"{url}token=another", HttpStatusCode.Forbidden, "token", host: "localhost");
            await GetAsync($"{url}token={ParcelService.Token}", HttpStatusCode.OK, host: "localhost");
        }

        Assert.DoesNotContain("anna", await GetAsync(
            $"{service.MonitoringUrl}/application.json", HttpStatusCode.OK, "Label", host: "localhost"));
    }

    private static HostCluster NewCluster(string settings) => new(Host.Standalone, nodes: 1, settings)
    {
        Machines = (_, machines) => machines.AddEntity<Parcel>("parcel"),
        Effects = (_, effects) => Parcel.AddCarriers(effects),
    };

    private static async Task StartWithDeadLetterAsync(HostCluster cluster)
    {
        await cluster.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await cluster.EntitiesOf(1).Get<Parcel>("anna").AskAsync(new Label("secret"));
        await cluster.EntitiesOf(1).Get<Parcel>("anna").AskAsync(new Ship("closed"));
    }

    private string SettingsWithRoles()
    {
        TlsOptions files = _certificates.Issue("node", ["node-1.test"]);
        return $$"""
            transport.tls {
              enabled = true, node-name-pattern = "{{Pattern}}", ca = {{Quoted.Hocon(files.AuthorityPath)}}
              certificate = {{Quoted.Hocon(files.CertificatePath)}}, key = {{Quoted.Hocon(files.KeyPath!)}}
            }
            access.grants = [
              { client = admin, role = admin }, { client = reader, role = read, space = entities },
              { client = other, role = admin, group = main }
            ]
            """;
    }

    private static async Task<MonitoringEndpoint> StartAsync(int port, string settings) =>
        (await MonitoringEndpoint.StartAsync(NodeOptions.FromText($"actorphysics {{ {settings}, http.address = \"127.0.0.1:{port}\" }}"), NullLoggerFactory.Instance))!;

    /// <summary>Asks until the answer is as expected, since a busy node may miss a poll.</summary>
    private async Task<string> GetAsync(string url, HttpStatusCode expected, string text = "", string? viewer = null, string host = "node-1.test")
    {
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(_certificates.AuthorityPath);
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = trust, ClientCertificates = viewer is null ? null : [Issue(viewer)] },
        });
        http.DefaultRequestHeaders.Host = host;
        string body = "";
        await Eventually.HoldsAsync(
            async () =>
            {
                using HttpResponseMessage response = await http.GetAsync(url);
                body = await response.Content.ReadAsStringAsync();
                Assert.True(expected == HttpStatusCode.OK || response.StatusCode == expected, $"{url} answered {response.StatusCode}: {body}");
                return response.StatusCode == expected && body.Contains(text, StringComparison.Ordinal);
            },
            () => $"{url} never said '{text}': {body}");
        return body;
    }

    private X509Certificate2 Issue(string name)
    {
        TlsOptions files = _certificates.Issue(name, [name]);
        return CertificateMaker.Load(files);
    }
}
