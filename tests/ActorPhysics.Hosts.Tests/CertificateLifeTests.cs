using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Client;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Http;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Certificates from an intermediate authority that expire and are renewed.</summary>
public sealed class CertificateLifeTests : IDisposable
{
    private const string Pattern = "node-{node}.test";

    private const string Grant = "access.grants = [ { client = client, role = read } ]";

    private readonly CertificateMaker _certificates = new(intermediateUntil: DateTimeOffset.UtcNow.AddDays(2));

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_client_loses_its_connection_when_its_certificate_expires_and_comes_back_with_renewed_files(Host host)
    {
        await using HostCluster cluster =
            await new HostCluster(host, nodes: 1, $"{TlsSettings()}\n{Grant}").StartAsync();
        await using ActorPhysicsClient client = await WithShortLivedAsync<ActorPhysicsClient, Exception>(files => ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [cluster.AddressOf(1)],
            ConnectTimeout = CommandLine.Patience,
            Tls = ClientTlsOptions.FromFiles(files.AuthorityPath, files.CertificatePath, files.KeyPath) with { NodeNamePattern = Pattern },
        }));
        await HostCluster.UntilAsync(async () => (await client.StatusAsync())[0].Trouble.Contains("'CN=somebody' expired on", StringComparison.Ordinal));

        _certificates.Issue("client", ["client"]);

        await HostCluster.UntilAsync(async () => (await client.StatusAsync())[0].Status is not null);
    }

    [Fact]
    public async Task A_scraper_connects_again_and_again()
    {
        int port = LoopbackPorts.Find(1)[0];
        await using MonitoringEndpoint endpoint = await ServeAsync(port);
        using HttpClient http = ScraperOf(port, _certificates.Issue("client", ["client"]));
        http.DefaultRequestHeaders.ConnectionClose = true;
        for (int round = 0; round < 3; round++)
        {
            Assert.Equal("starting\n", await http.GetStringAsync("/healthz"));
        }
    }

    [Fact]
    public async Task A_scraper_that_keeps_its_connection_is_refused_once_its_certificate_has_expired()
    {
        int port = LoopbackPorts.Find(1)[0];
        await using MonitoringEndpoint endpoint = await ServeAsync(port);
        using HttpClient http = await WithShortLivedAsync<HttpClient, HttpRequestException>(async files =>
        {
            HttpClient scraper = ScraperOf(port, files);
            await scraper.GetStringAsync("/metrics");
            return scraper;
        });

        await HostCluster.UntilAsync(async () =>
        {
            using HttpResponseMessage response = await http.GetAsync("/metrics");
            return response is { StatusCode: HttpStatusCode.Forbidden, Headers.ConnectionClose: true }
                && (await response.Content.ReadAsStringAsync()).Contains("expired on", StringComparison.Ordinal);
        });
    }

    private static HttpClient ScraperOf(int port, TlsOptions files)
    {
        var tls = ClientTlsOptions.FromFiles(files.AuthorityPath, files.CertificatePath, files.KeyPath);
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.AddRange(tls.TrustedRoots);
        return new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = trust, ClientCertificateContext = SslStreamCertificateContext.Create(tls.Certificate!, tls.Intermediates, offline: true) },
        })
        {
            BaseAddress = new Uri($"https://127.0.0.1:{port}"),
            DefaultRequestHeaders = { Host = "node-1.test" },
        };
    }

    /// <summary>Connects with a certificate that is about to expire. A machine that is too slow for it gets one that lasts longer.</summary>
    private async Task<T> WithShortLivedAsync<T, TRefusal>(Func<TlsOptions, Task<T>> connect)
        where TRefusal : Exception
    {
        for (int seconds = 3; ; seconds *= 2)
        {
            DateTimeOffset until = DateTimeOffset.UtcNow.AddSeconds(seconds);
            try
            {
                return await connect(_certificates.Issue("client", ["client"], until: until));
            }
            catch (TRefusal) when (DateTimeOffset.UtcNow > until.AddSeconds(-1) && seconds < 60)
            {
                continue;
            }
        }
    }

    private async Task<MonitoringEndpoint> ServeAsync(int port) => (await MonitoringEndpoint.StartAsync(
        NodeOptions.FromText($"actorphysics {{ {TlsSettings()}, transport.idle-timeout = 2 m, http.always-tls = true, http.address = \"127.0.0.1:{port}\" }}"), NullLoggerFactory.Instance))!;

    private string TlsSettings()
    {
        TlsOptions node = _certificates.Issue("node", ["node-1.test"]);
        return $$"""transport.tls { enabled = true, certificate = {{Quoted.Hocon(node.CertificatePath)}}, key = {{Quoted.Hocon(node.KeyPath!)}}, ca = {{Quoted.Hocon(node.AuthorityPath)}}, node-name-pattern = "{{Pattern}}" }""";
    }
}
