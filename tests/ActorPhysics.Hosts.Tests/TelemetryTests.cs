using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Http;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Akka.Serialization;
using Microsoft.Extensions.Logging.Abstractions;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TelemetryTests
{
    [Theory]
    [BothHosts]
    [InlineData(Host.SeveralLoops)]
    public async Task Metrics_and_a_trace_follow_a_write_to_its_effect(Host host)
    {
        var spans = new ConcurrentQueue<Activity>();
        using ActivityListener listener = Record(spans);
        int[] ports = LoopbackPorts.Find(2);
        using var bank = new HttpListener { Prefixes = { $"http://127.0.0.1:{ports[0]}/" } };
        bank.Start();
        await using MonitoringEndpoint? endpoint = await MonitoringEndpoint.StartAsync(
            NodeOptions.FromText($$"""actorphysics { http.address = "127.0.0.1:{{ports[1]}}", cluster.nodes = [ { id = 1, name = node-1, address = "127.0.0.1:0" } ] }"""),
            NullLoggerFactory.Instance);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string settings = $$"""group-defaults.machine = payouts, effects { timeout = 5 m, destinations = [ { name = bank, url = "{{bank.Prefixes.Single()}}" } ] }""";
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, settings) { Machines = (_, machines) => machines.Add("payouts", () => new Payouts()) }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();

        using Activity checkout = new Activity("checkout").Start();
        await client.WriteAsync(new GroupId(1), "7"u8.ToArray());
        Assert.Same(checkout, Activity.Current);
        HttpListenerContext payout = await bank.GetContextAsync().WaitAsync(CommandLine.Patience);
        Assert.Contains(checkout.TraceId.ToString(), payout.Request.Headers["traceparent"], StringComparison.Ordinal);

        string[] scraped = [];
        await ScrapeUntilAsync(() => ValuesOf("outbox_age_seconds").Sum() > 0);
        Assert.Equal(1, ValuesOf("outbox_pending").Sum());
        Assert.Equal([0, 0], ValuesOf("replication_lag"));
        Assert.All(
            (string[])["commit_duration_seconds_sum", "fsync_duration_seconds_sum", "elections_total", "leaders", "boundary", "disk_used_bytes", "disk_available_bytes", "memory_used_bytes"],
            name => Assert.True(ValuesOf(name).Sum() > 0, name));

        payout.Response.Close();
        await ScrapeUntilAsync(() => ValuesOf("outbox_age_seconds") is [0, 0]);
        Activity effect = spans.First(span => span.OperationName == "actorphysics.effect");
        Activity commit = Assert.Single(spans, span => span.SpanId == effect.ParentSpanId);
        Activity write = Assert.Single(spans, span => span.SpanId == commit.ParentSpanId);
        Assert.Equal(("actorphysics.commit", "actorphysics.write", checkout.SpanId), (commit.OperationName, write.OperationName, write.ParentSpanId));

        Task ScrapeUntilAsync(Func<bool> condition) => HostCluster.UntilAsync(async () =>
        {
            scraped = (await http.GetStringAsync($"http://127.0.0.1:{ports[1]}/metrics")).Split('\n');
            return condition();
        });

        double[] ValuesOf(string name) =>
            [.. scraped.Where(line => line.StartsWith($"actorphysics_{name}{{", StringComparison.Ordinal)).Select(line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture))];
    }

    [Fact]
    public async Task A_trace_holds_both_phases_of_a_transaction()
    {
        var spans = new ConcurrentQueue<Activity>();
        using ActivityListener listener = Record(spans);
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "spaces = [ { name = orders, replicas = 1, shards = 2 } ]").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => await new ControlClient(client).SpacesAsync() is [{ Stage: SpaceStage.Serving }]);
        var orders = new KvSpaceClient(client, "orders");

        var checkout = new Activity("checkout") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        using (checkout.Start())
        {
            await client.Transactions.ExecuteAsync([.. Enumerable.Range(0, 8).Select(key => orders.Add($"{key}", 1))]);
        }

        await HostCluster.UntilAsync(() => Task.FromResult(spans.Count(span => span.OperationName == "actorphysics.commit" && span.TraceId == checkout.TraceId) >= 4));
    }

    [Fact]
    public async Task An_actor_message_carries_its_trace_through_the_serializer()
    {
        var spans = new ConcurrentQueue<Activity>();
        using ActivityListener listener = Record(spans);
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Nodes = 1,
            Config = "actorphysics.groups = [ { id = 1, name = main, machine = payouts, members = [1] } ]",
            Machines = (_, machines) => machines.Add("payouts", () => new Payouts()),
        });
        using Activity checkout = new Activity("checkout").Start();
        var write = new StrongWrite("7"u8.ToArray(), CommandLine.Patience);
        checkout.Stop();

        var serializer = (SerializerWithStringManifest)cluster[1].Serialization.FindSerializerFor(write);
        (await cluster[1].GetActorPhysics().GroupAsync("main")).Tell(serializer.FromBinary(serializer.ToBinary(write), serializer.Manifest(write)), sender: null);

        await HostCluster.UntilAsync(() => Task.FromResult(spans.Any(span => span.OperationName == "actorphysics.effect" && span.TraceId == checkout.TraceId)));
    }

    private static ActivityListener Record(ConcurrentQueue<Activity> spans)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Telemetry.Name,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }

    private sealed class Payouts : StateMachine<int, int>
    {
        private int _total;

        public override int Apply(in ApplyContext context, int command)
        {
            context.Emit("bank", "", "{}"u8.ToArray());
            return _total += command;
        }

        public override IStateCapture Capture() => StateCapture.Json(_total);

        public override void Restore(Stream snapshot) => _total = StateCapture.ReadJson<int>(snapshot);
    }
}
