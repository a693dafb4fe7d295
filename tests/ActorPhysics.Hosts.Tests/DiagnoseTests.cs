using System.Buffers;
using System.Diagnostics.Metrics;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DiagnoseTests
{
    [Theory]
    [BothHosts]
    public async Task A_cluster_describes_itself_and_its_troubles_are_named(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "snapshots.digest-interval = 200 ms")
        {
            Machines = (node, machines) => machines.Add(new StateMachineDefinition("counter", 1, () => new Counter(step: node == 3 ? 2 : 1))),
            Overrides = node => $$"""
                actorphysics.snapshots.keep = {{(node == 2 ? 7 : 2)}}
                actorphysics.groups = [{ id = 1, name = main, machine = counter, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] }]
                """,
        }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        async Task<Health> HealthAsync() => Health.OfCluster([.. (await client.StatusAsync()).Select(report => report.Status).OfType<NodeStatus>()]);
        await HostCluster.UntilAsync(async () => (await HealthAsync()).Level == HealthLevel.Healthy);

        AssertContains(await cluster.SucceedsAsync("describe", "main"), "'counter'", "2 of 3 voters", "Differs on", "7 are kept", "16. Progress Guarantees");
        AssertContains(await cluster.SucceedsAsync("describe", "g1"), "Group 1 'main'");

        // The nodes find the difference by themselves.
        await client.WriteAsync(new GroupId(1), new byte[1]);
        string health = "";
        await HostCluster.UntilAsync(async () => (health = $"{await HealthAsync()}").Contains("on n1 and n2, digest", StringComparison.Ordinal));
        AssertContains(health, "the state on n3 differs from that of most, since index", "first seen 20");
        await HostCluster.UntilAsync(() => Task.FromResult(Gauge("actorphysics.diverged", "main").Order().SequenceEqual([0, 0, 1])));

        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));
        CliResult result = await cluster.RunAsync("diagnose");
        Assert.Equal(1, result.ExitCode);
        AssertContains(result.Output, "Node down", "Quorum lost in group 1 'main'", "r2 on n2 does not answer, r3 on n3 does not answer");
    }

    [Theory]
    [BothHosts]
    public async Task States_are_compared_only_between_equal_builds(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "snapshots.digest-interval = 200 ms")
        {
            Machines = (node, machines) => machines.Add(new StateMachineDefinition("tally", 1, () => node == 3 ? new TallyWithUnit() : new Tally())),
            Overrides = _ => "actorphysics.groups = [{ id = 1, name = main, machine = tally, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] }]",
        }.StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.WriteAsync(new GroupId(1), new byte[1]);

        // Both groups have digests at one index by then.
        string output = "";
        await HostCluster.UntilAsync(async () => (output = (await cluster.RunAsync("diagnose")).Output).Contains("2 of 2 group(s): state digests", StringComparison.Ordinal));

        Assert.DoesNotContain("differ", output, StringComparison.Ordinal);
    }

    private static List<double> Gauge(string name, string group)
    {
        List<double> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == name)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => values.AddRange(tags is [{ Value: string tag }] && tag == group ? [value] : []));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    private static void AssertContains(string output, params string[] parts) => Assert.All(parts, part => Assert.Contains(part, output, StringComparison.Ordinal));

    private sealed record Count(int Value);

    private sealed record CountWithUnit(int Value, string Unit = "piece");

    private class Tally : IReplicatedStateMachine
    {
        protected int Value { get; private set; }

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            Value++;
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Done;

        public virtual IStateCapture Capture() => StateCapture.Json(new Count(Value));

        public void Restore(Stream snapshot) => Value = StateCapture.ReadJson<CountWithUnit>(snapshot).Value;
    }

    private sealed class TallyWithUnit : Tally
    {
        public override IStateCapture Capture() => StateCapture.Json(new CountWithUnit(Value));
    }

    private sealed class Counter(int step) : IReplicatedStateMachine, ICanonicalState
    {
        private int _count;

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            _count += step;
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Done;

        public IStateCapture Capture() => StateCapture.Json(_count);

        public void Restore(Stream snapshot) => _count = StateCapture.ReadJson<int>(snapshot);
    }
}
