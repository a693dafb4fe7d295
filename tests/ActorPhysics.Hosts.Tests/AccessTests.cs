using System.Net;
using System.Security.Cryptography.X509Certificates;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Http;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging.Abstractions;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class AccessTests : IDisposable
{
    private const string Pattern = "node-{node}.test";
    private const string Grants = """
        spaces = [ { name = orders, replicas = 1, shards = 2 }, { name = salaries, replicas = 1, shards = 1 } ]
        access.grants = [
          { client = reader, role = read, space = orders }
          { client = reader, role = read, space = carts }
          { client = writer, role = write, space = orders }
          { client = owner, role = admin, space = orders }
          { client = admin, role = admin }
        ]

        """;

    private static readonly byte[] Value = "paid"u8.ToArray();
    private readonly CertificateMaker _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [BothHosts]
    public async Task A_certificate_gives_its_role_and_no_more(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, Grants + TlsSettings()).StartAsync();
        await using ActorPhysicsClient admin = await ConnectAsync(cluster, "admin");
        await using ActorPhysicsClient owner = await ConnectAsync(cluster, "owner");
        await using ActorPhysicsClient writer = await ConnectAsync(cluster, "writer");
        await using ActorPhysicsClient reader = await ConnectAsync(cluster, "reader");
        await HostCluster.UntilAsync(async () => (await new ControlClient(admin).SpacesAsync()).Count(space => space.Stage == SpaceStage.Serving) == 2);
        (KvSpaceClient written, KvSpaceClient read) = (new(writer, "orders"), new(reader, "orders"));

        var all = await writer.Transactions.ExecuteAsync([.. Enumerable.Range(0, 8).Select(key => written.Put($"{key}", Value))]);
        Assert.True(all.IsCommitted);
        Assert.Equal(Value, await reader.ReadSnapshotAsync(async level => (await read.GetAsync("0", level)).Result.Value?.ToArray(), all.Time));
        await DeniedAsync("role write in space 'orders'", read.PutAsync("0", Value).AsTask());
        await DeniedAsync("role read in space 'salaries'", new KvSpaceClient(reader, "salaries").GetAsync("0").AsTask());
        await DeniedAsync("role write in group 'main'", new KvClient(writer, new GroupId(1)).PutAsync("0", Value).AsTask());

        await DeniedAsync("role write in space 'salaries'", writer.Transactions.ExecuteAsync([written.Put("new", Value), new KvSpaceClient(writer, "salaries").Put("new", Value)]));
        Assert.Null((await read.GetAsync("new")).Result.Value);

        await HostCluster.UntilAsync(async () => (await new ControlClient(admin).CreateSpaceAsync(SpaceSettings.Causal("carts", replicas: 1))).IsSo);
        await DeniedAsync("role write in space 'carts'", new CausalSpaceClient(reader, "carts").UpdateAsync(CrdtUpdate.Increment("likes")).AsTask());
        await DeniedAsync("role read in space 'carts'", new CausalSpaceClient(writer, "carts").ReadAsync(new CrdtQuery("likes")).AsTask());
        Assert.False((await new CausalSpaceClient(reader, "carts").ReadAsync(new CrdtQuery("likes"))).Result.Exists);

        await DeniedAsync("role admin", DecideAsync(writer, new DrainNode(new NodeId(1), Drain: true)));
        await DeniedAsync("role admin in the whole cluster", DecideAsync(owner, new DrainNode(new NodeId(1), Drain: true)));
        await DeniedAsync("role admin in space 'salaries'", DecideAsync(owner, new DeleteSpace("salaries")));
        Assert.Equal(ConfigResult.Done, await DecideAsync(admin, new DrainNode(new NodeId(1), Drain: true)));
        Assert.Equal(ConfigResult.Done, await DecideAsync(owner, new DeleteSpace("orders")));

        await DeniedAsync("only nodes", DecideAsync(admin, new NoteNode(new NodeId(1), AbsentSince: null)));
        await DeniedAsync("has not proved to be n1", ReportAsync(admin, cluster));
        Assert.Contains("has no role", (await Assert.ThrowsAsync<ClusterUnreachableException>(() => ConnectAsync(cluster, "stranger"))).Message, StringComparison.Ordinal);
    }

    [Theory]
    [BothHosts]
    public async Task A_consumer_keeps_its_position_and_changes_nothing_else(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $$"""
            spaces = [ { name = events, machine = stream, replicas = 1 }, { name = audit, machine = stream, replicas = 1 } ]
            access.grants = [
              { client = billing, role = consume, space = events }
              { client = billing, role = consume, group = main }
              { client = billing, role = read, space = audit }
              { client = shop, role = write }
            ]
            {{TlsSettings()}}
            """).StartAsync();
        await using ActorPhysicsClient shop = await ConnectAsync(cluster, "shop");
        await using ActorPhysicsClient billing = await ConnectAsync(cluster, "billing");
        await HostCluster.UntilAsync(async () => (await new ControlClient(shop).SpacesAsync()).Count(space => space.Stage == SpaceStage.Serving) == 2);
        (StreamClient written, StreamClient consumed) = (new(shop, "events"), new(billing, "events"));
        await written.AppendAsync("orders", [new NewEvent(Value), new NewEvent(Value)]);

        const string Denial = "role write in space 'events'";
        await DeniedAsync(Denial, consumed.SetRetentionAsync("orders", new StreamRetention { MaxEvents = 1 }));
        await DeniedAsync(Denial, consumed.DeleteConsumerAsync("orders", "billing"));
        await DeniedAsync("role consume", new StreamClient(billing, "audit").OpenConsumerAsync("orders", "billing"));
        await DeniedAsync("role write in group 'main'", new KvClient(billing, new GroupId(1)).PutAsync("0", Value).AsTask());

        StreamConsumer consumer = await consumed.OpenConsumerAsync("orders", "billing");
        Assert.Equal(2, await consumer.ReadAsync().CountAsync());
        await consumer.CommitAsync(2);
        Assert.Equal(2, (await written.OpenConsumerAsync("orders", "billing")).Position);
    }

    [Fact]
    public async Task A_node_certificate_may_only_report_and_not_as_a_duplicate()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, Grants + TlsSettings()).StartAsync();
        await using ActorPhysicsClient node = await ConnectAsync(cluster, "node-1.test");

        Assert.Contains("lacks the role read", (await node.StatusAsync())[0].Trouble, StringComparison.Ordinal);
        Assert.Contains("duplicate node id", (await Assert.ThrowsAsync<RequestRefusedException>(() => ReportAsync(node, cluster))).Message, StringComparison.Ordinal);
    }

    [UnixFact]
    public async Task The_command_line_takes_certificates_from_the_environment_and_from_options()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, Grants + TlsSettings()).StartAsync();
        _certificates.Issue("admin", ["admin"]);
        _certificates.Issue("writer", ["writer"]);
        _certificates.Issue("old", ["admin"], expired: true);

        CliResult result = await CommandLine.ShellAsync(_certificates.Folder, $"""
            export ACTORPHYSICS_NODES={cluster.AddressOf(1)} ACTORPHYSICS_CA=ca.pem ACTORPHYSICS_NODE_NAME_PATTERN='{Pattern}'
            export ACTORPHYSICS_CERTIFICATE=admin.pem ACTORPHYSICS_KEY=admin.key
            ap put colour red --timeout 60 >/dev/null
            ap drain 1 --certificate writer.pem --key writer.key --timeout 60 >&2 || echo $?
            ap health --certificate old.pem --key old.key --timeout 60 || echo $?
            ap health --key writer.key || echo $?
            """);

        Assert.True(result.Output == "1\n4\n2\n", result.ToString());
        Assert.All((string[])["lacks the role admin", "expired on", "cannot be used"], text => Assert.Contains(text, result.Errors, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Over_https_probes_need_no_certificate_and_metrics_need_a_valid_one()
    {
        int port = LoopbackPorts.Find(1)[0];
        var options = NodeOptions.FromText($$"""actorphysics { {{TlsSettings()}}, http { address = "127.0.0.1:{{port}}", always-tls = true } }""");
        await using MonitoringEndpoint? endpoint = await MonitoringEndpoint.StartAsync(options, NullLoggerFactory.Instance);

        Assert.Equal(HttpStatusCode.OK, await GetAsync("healthz", null));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await GetAsync("readyz", null));
        Assert.Equal(HttpStatusCode.Forbidden, await GetAsync("metrics", null));
        Assert.Equal(HttpStatusCode.OK, await GetAsync("metrics", Issue("prometheus")));
        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync("metrics", Issue("prometheus", expired: true)));

        async Task<HttpStatusCode> GetAsync(string path, X509Certificate2? certificate)
        {
            var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            trust.CustomTrustStore.ImportFromPemFile(_certificates.AuthorityPath);
            using var http = new HttpClient(new SocketsHttpHandler
            {
                UseProxy = false,
                SslOptions = { CertificateChainPolicy = trust, ClientCertificates = certificate is null ? null : [certificate] },
            });
            http.DefaultRequestHeaders.Host = "node-1.test";
            return (await http.GetAsync($"https://127.0.0.1:{port}/{path}")).StatusCode;
        }
    }

    [Theory]
    [InlineData("access.grants = [ { client = a, role = read } ]", "grants need transport.tls.enabled")]
    [InlineData("http.address = \"0.0.0.0:9100\"", "off loopback")]
    public void Settings_that_would_leave_a_node_open_are_refused(string setting, string reason) =>
        Assert.Contains(reason, Assert.Throws<ConfigurationException>(() => NodeOptions.FromText($"actorphysics.{setting}")).Message, StringComparison.Ordinal);

    [Theory]
    [BothHosts]
    public async Task Without_grants_only_a_nodes_own_certificate_is_admitted(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, TlsSettings()).StartAsync();

        foreach (string name in (string[])["another-service", "node-mail.test"])
        {
            var refusal = await Assert.ThrowsAsync<ClusterUnreachableException>(() => ConnectAsync(cluster, name));
            Assert.Contains($"Physics__Tls__Admins__0={name}", refusal.Message, StringComparison.Ordinal);
        }

        await using ActorPhysicsClient node = await ConnectAsync(cluster, "node-7.test");
        var main = new KvClient(node, new GroupId(1));
        await main.PutAsync("key", Value);
        Assert.Equal(Value, (await main.GetAsync("key")).Result.Value?.ToArray());
    }

    [Theory]
    [BothHosts]
    public async Task An_unknown_key_in_a_grant_stops_the_start(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 1, $"{TlsSettings()}\naccess.grants = [ {{ client = a, role = read, restricted-to = orders }} ]");
        Assert.Contains("unknown key", (await Assert.ThrowsAnyAsync<Exception>(() => cluster.StartAsync())).Message, StringComparison.Ordinal);
    }

    private static async Task DeniedAsync(string reason, Task request)
    {
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => request);
        Assert.Equal(ResponseOutcome.NotAuthorized, refusal.Outcome);
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private static Task<ConfigResult> DecideAsync(ActorPhysicsClient client, ConfigCommand command) => client.DecideAsync(command, CommandLine.Patience, CancellationToken.None);

    private static Task ReportAsync(ActorPhysicsClient client, HostCluster cluster)
    {
        byte[] report = NodeReportCodec.Encode(new(new NodeId(1), "node-1", $"localhost:{cluster.AddressOf(1).Port}", new ZoneName(""), 1, true, [], []), 0);
        return client.OrderAsync(cluster.AddressOf(1), RequestKind.NodeReport, new GroupId(2), report, CommandLine.Patience, CancellationToken.None);
    }

    private string TlsSettings()
    {
        TlsOptions node = _certificates.Issue("node", ["node-1.test"]);
        return $$"""transport.tls { enabled = true, certificate = {{Quoted.Hocon(node.CertificatePath)}}, key = {{Quoted.Hocon(node.KeyPath!)}}, ca = {{Quoted.Hocon(node.AuthorityPath)}}, node-name-pattern = "{{Pattern}}" }""";
    }

    private X509Certificate2 Issue(string name, bool expired = false)
    {
        TlsOptions files = _certificates.Issue(name, [name], expired: expired);
        return CertificateMaker.Load(files);
    }

    private Task<ActorPhysicsClient> ConnectAsync(HostCluster cluster, string name) => ActorPhysicsClient.ConnectAsync(new ClientOptions
    {
        Nodes = [cluster.AddressOf(1)],
        RequestTimeout = CommandLine.Patience,
        ConnectTimeout = CommandLine.Patience,
        Tls = new ClientTlsOptions
        {
            Certificate = Issue(name),
            TrustedRoots = [X509CertificateLoader.LoadCertificateFromFile(_certificates.AuthorityPath)],
            NodeNamePattern = Pattern,
        },
    });
}
