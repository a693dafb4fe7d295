using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Tests.Transport;
using ActorPhysics.Hosts.Tests.Dashboard;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MetricsTests : IDisposable
{
    private const string Streams = """
        groups = [ { id = 1, name = main, members = [1] }, { id = 2, name = config, machine = config, members = [1] } ]
        config.group = 2, spaces = [ { name = events, machine = stream, replicas = 1, shards = 1, storage = disk }, { name = scratch, replicas = 1, shards = 1 } ]
        """;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}") };

    private string Endpoint =>
        $"http.address = \"{_http.BaseAddress!.Authority}\", http.dashboard-token = {Dashboard.ParcelService.Token}";

    public void Dispose() => _http.Dispose();

    [Theory]
    [BothHosts]
    public async Task Metrics_and_the_dashboard_show_consumers_quotas_and_backups(Host host)
    {
        await using var shop = new ShopApplication(host, settings: $"{Streams}, {Endpoint}, quota.max-state-bytes = 1 MiB, node.loops = {(host == Host.Akka ? 1 : 3)}");
        await shop.App.StartAsync(CancellationToken.None);
        await UntilAsync("health", values => values is [0]);
        await using ActorPhysicsClient client = await shop.ConnectAsync();
        var streams = new StreamClient(client, "events");

        // The slow one sorts behind more consumers than a scrape looks at.
        await Parallel.ForAsync(0, 2100, new ParallelOptions { MaxDegreeOfParallelism = 100 }, async (i, cancellation) => await streams.OpenConsumerAsync($"{i}", "idle", cancellation: cancellation));
        StreamConsumer consumer = await streams.OpenConsumerAsync("orders", "billing");
        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => streams.AppendAsync("orders", new byte[1])));
        await consumer.CommitAsync(2);
        await UntilAsync("consumer_lag", values => values is [3], "consumer=\"billing\"", "space=\"events\"");

        var kv = new KvClient(client, new GroupId(1));
        await kv.PutAsync("a", new byte[600_000]);
        await UntilAsync("quota_room_bytes", values => values is [> 400_000 and < 450_000], "quota=\"state\"");
        await kv.PutAsync("b", new byte[600_000]);
        await Assert.ThrowsAnyAsync<RequestException>(() => kv.PutAsync("c", new byte[1]).AsTask());
        await UntilAsync("requests_refused_total", values => values is [1], "reason=\"Quota\"");
        await UntilAsync("quota_reached", values => values is [1], "group=\"main\"");
        await UntilAsync("quota_limit_bytes", values => values is [1 << 20], "quota=\"state\"");
        await UntilAsync("health", values => values is [1]);

        JsonNode view = null!;
        await _http.GetStringAsync($"/?token={Dashboard.ParcelService.Token}");
        await HostCluster.UntilAsync(async () => (view = JsonNode.Parse(await _http.GetStringAsync("/cluster.json"))!)["nodes"]![0]!["capacity"] is not null);
        Assert.Equal("""{"space":"events","stream":"orders","consumer":"billing","events":3}""", view["consumers"]![0]!.ToJsonString());
        Assert.Contains("max-state-bytes", (string?)view["nodes"]![0]!["capacity"]!["quotaReached"], StringComparison.Ordinal);
        Assert.All((string[])["storedBytes", "diskRoomBytes", "memoryRoomBytes"], figure => Assert.True((long?)view["nodes"]![0]!["capacity"]![figure] > 0, figure));

        using var tooSmall = new MemoryStream(new byte[1000]);
        await Assert.ThrowsAsync<NotSupportedException>(() => new BackupClient(client).WriteAsync(tooSmall));
        await new BackupClient(client) { Spaces = ["scratch"] }.WriteAsync(Stream.Null);
        await streams.DeleteConsumerAsync("orders", "billing");
        await UntilAsync("consumer_lag", values => values is [0]);
        await UntilAsync("backup_timestamp_seconds", values => values is []);
        long takenAt = (await new BackupClient(client) { SkippedSpaces = ["scratch"] }.WriteAsync(Stream.Null)).TakenAt.ToUnixTimeSeconds();
        await UntilAsync("backup_timestamp_seconds", values => values is [var time] && time >= takenAt && time <= DateTimeOffset.UtcNow.ToUnixTimeSeconds());
    }

    [Fact]
    public async Task Under_tls_the_expiry_and_refusals_are_measured_and_only_readers_of_a_space_see_its_consumers()
    {
        using var certificates = new CertificateMaker();
        TlsOptions files = certificates.Issue("node", ["node-1.test"]);
        await using var shop = new ShopApplication(Host.Standalone, settings: $$"""
            {{Streams}}, {{Endpoint}}, access.grants = [ { client = admin, role = admin }, { client = other, role = read, group = main } ]
            transport.tls { enabled = true, certificate = {{Quoted.Hocon(files.CertificatePath)}}, key = {{Quoted.Hocon(files.KeyPath!)}}, ca = {{Quoted.Hocon(files.AuthorityPath)}} }
            transport.tls.node-name-pattern = "node-{node}.test"
            """);
        await shop.App.StartAsync(CancellationToken.None);
        await UntilAsync("certificate_expiry_seconds", values => values is [> 43_200 and <= 86_400]);
        await UntilAsync("health", values => values is [0]);
        await using ActorPhysicsClient admin = await ConnectAsync("admin"), other = await ConnectAsync("other");
        await new StreamClient(admin, "events").OpenConsumerAsync("orders", "billing");

        Assert.Equal((1, 0), (await CountConsumersAsync(admin), await CountConsumersAsync(other)));

        await Assert.ThrowsAsync<ClusterUnreachableException>(() => ConnectAsync("stranger"));
        await UntilAsync("connections_refused_total", values => values is [> 0], "reason=\"NotAuthorized\"");
        await Assert.ThrowsAsync<ClusterUnreachableException>(() => shop.ConnectAsync(tls: null));
        await UntilAsync("connections_refused_total", values => values is [> 0], "reason=\"Tls\"");

        static async Task<int> CountConsumersAsync(ActorPhysicsClient client) =>
            (await client.SurveyAsync(new StatusOperation { WithEvidence = true }, only: default, Cli.Tests.Cli.Patience, CancellationToken.None))[0].Status!.Evidence!.Consumers.Length;

        Task<ActorPhysicsClient> ConnectAsync(string name)
        {
            TlsOptions own = certificates.Issue(name, [name]);
            return shop.ConnectAsync(ClientTlsOptions.FromFiles(own.AuthorityPath, own.CertificatePath, own.KeyPath) with { NodeNamePattern = "node-{node}.test" });
        }
    }

    [Theory]
    [BothHosts]
    public async Task The_limits_of_the_port_and_of_a_client_are_counted(Host host)
    {
        await using var shop = new ShopApplication(host, settings: $"{Endpoint}, transport.max-accepted-connections = 1");
        await shop.App.StartAsync(CancellationToken.None);
        await UntilAsync("health", values => values is [0]);
        await using ActorPhysicsClient client = await shop.ConnectAsync();

        await Assert.ThrowsAsync<ClusterUnreachableException>(() => shop.ConnectAsync());
        await Assert.ThrowsAsync<RequestRefusedException>(async () => await client.WriteAsync(new GroupId(1), new byte[client.Options.MaxPayloadBytes + 1]));

        await UntilAsync("connections_refused_total", values => values is [> 0], "reason=\"Overloaded\"");
        await UntilAsync("client_refused_total", values => values is [> 0], "reason=\"TooLarge\"");
    }

    [Fact]
    public async Task An_operation_past_the_limit_of_an_actor_system_is_counted()
    {
        await using var shop = new ShopApplication(Host.Akka, settings: $"{Streams}, {Endpoint}");
        await shop.App.StartAsync(CancellationToken.None);
        IActorRef space = await shop.App.Services.GetRequiredService<ActorSystem>().GetActorPhysics().SpaceAsync("nowhere");
        var write = new SpaceOperation("nowhere", SpaceKey.OfText("key"), new StrongWrite(new byte[1 << 20], Cli.Tests.Cli.Patience));

        // 128 MiB may wait for the space.
        OperationReply first = await await Task.WhenAny(Enumerable.Range(0, 129).Select(_ => space.Ask<OperationReply>(write, Cli.Tests.Cli.Patience)));

        Assert.Equal(ResponseOutcome.Overloaded, first.Outcome);
        await UntilAsync("client_refused_total", values => values is [> 0], "reason=\"Overloaded\"");
    }

    [Fact]
    public async Task No_metric_is_cut_off_with_a_thousand_groups()
    {
        await using var shop = new ShopApplication(Host.Standalone, groups: 1000, Endpoint);
        await shop.App.StartAsync(CancellationToken.None);

        await UntilAsync("leaders", values => values.Sum() == 1000);
        await UntilAsync("boundary", values => values.Length == 6000);
        Assert.DoesNotContain("otel_metric_overflow", await _http.GetStringAsync("/metrics"), StringComparison.Ordinal);
    }

    private Task UntilAsync(string name, Func<double[], bool> condition, params string[] labels)
    {
        string[] lines = [];
        return Eventually.HoldsAsync(
            async () =>
            {
                lines = [.. (await _http.GetStringAsync("/metrics")).Split('\n').Where(line => line.StartsWith($"actorphysics_{name}{{", StringComparison.Ordinal))];
                return condition([.. lines.Where(line => labels.All(label => line.Contains(label, StringComparison.Ordinal))).Select(line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture))]);
            },
            () => $"{name} has {lines.Length} series:\n{string.Join('\n', lines.Take(20))}");
    }
}
