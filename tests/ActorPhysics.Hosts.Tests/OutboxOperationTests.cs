using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Replicas.Tests.StateMachines.Outbox;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests;

/// <summary>An operator deals with destinations that hang, throw or do not exist, and restores a backup without a second charge.</summary>
[Trait("Seed", "5.5")]
public sealed class OutboxOperationTests : IDisposable
{
    private const string Groups = """
        groups = [ { id = 1, name = main, machine = sender }, { id = 2, name = config, machine = config }, { id = 3, name = plain } ]
        """;

    private const string Policies = """
        effects.timeout = 1 h
        effects.policies = [ { name = broken, max-attempts = 2, max-backoff = 1 ms }, { name = slow, timeout = 10 ms, max-attempts = 1 } ]
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-outbox-");
    private readonly ConcurrentQueue<string> _attempts = new();
    private readonly TaskCompletionSource<DeliveryResult> _never = new();
    private volatile bool _isMended;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_shard_that_is_merged_during_a_survey_is_left_out()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        await control.CreateSpaceAsync(new SpaceSettings { Name = "two", Specification = "kv", InitialShards = 2, Replicas = 1 });
        var readers = await OutboxClient.FindAllAsync(client, most: 0, CancellationToken.None);
        GroupId merged = readers.Max(each => each.Group);

        Assert.Equal(ControlOutcome.Done, (await control.MergeAsync("two", new ShardId(1))).Outcome);
        await HostCluster.UntilAsync(async () => (await OutboxClient.FindAllAsync(client, most: 0, CancellationToken.None)).Count < readers.Count);

        await Assert.AllAsync(readers, async each => Assert.Equal(each.Group == merged, await each.Read() is null));
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Failing_destinations_delay_no_other_and_show_in_the_log_and_in_every_command(Host host)
    {
        await using HostCluster cluster = await StartAsync(host, nodes: 1, Groups);
        await SendAsync(cluster, "hanging", "hanging", "hanging", "broken", "broken", "broken", "slow", "mial", "mail");
        await UntilQueuesAreAsync(cluster, "broken 0/3, hanging 3/0, mial 1/0, slow 0/1");

        Assert.Equal((1, 6, 1), (AttemptsAt("hanging"), AttemptsAt("broken"), AttemptsAt("mail")));
        string[] logged = ["'broken' failed (InvalidOperationException)", "'broken' was given up", "no deliverer for 'mial'", "'slow' was given up"];
        await HostCluster.UntilAsync(
            () => Task.FromResult(logged.All(text => cluster.Transcript.Any(line => line.Contains(text, StringComparison.Ordinal)))));
        Assert.Single(cluster.Transcript, line => line.Contains(logged[0], StringComparison.Ordinal));
        await HostCluster.UntilAsync(() => Task.FromResult(Gauge("actorphysics.queue.dead", "broken").Contains(3.0)));

        Assert.StartsWith("paused 'broken' in 1 of 1 groups", await cluster.SucceedsAsync("outbox", "pause", "broken"), StringComparison.Ordinal);
        string health = await cluster.SucceedsAsync("health", "--strict");
        Assert.All(
            (string[])["degraded", "Delivery to 'broken' is paused", "4 dead letter(s), in 'broken', 'slow'", "Effects for 'mial'"],
            text => Assert.Contains(text, health, StringComparison.Ordinal));
        Assert.Contains("Owed work waits", (await cluster.RunAsync("diagnose")).Output, StringComparison.Ordinal);

        _isMended = true;
        Assert.Equal("0 dead effects were dropped\n", await cluster.SucceedsAsync("outbox", "drop", "--older-than", "1h"));
        Assert.Equal("3 dead effects were requeued\n", await cluster.SucceedsAsync("outbox", "requeue", "--reason", "API key"));
        Assert.Equal("1 dead effects were dropped\n", await cluster.SucceedsAsync("outbox", "drop", "--all"));
        await SendAsync(cluster, "mail");
        await UntilQueuesAreAsync(cluster, "broken 3/0 paused, hanging 3/0, mial 1/0");
        Assert.Matches(@"queue broken: 3 pending \(the oldest for \d+ s\), 0 dead, paused", await cluster.SucceedsAsync("outbox"));
        Assert.Equal(6, AttemptsAt("broken"));

        if (host == Host.Akka)
        {
            GroupOutbox outbox = await cluster.SystemOf(1).GetActorPhysics().OutboxAsync("main");
            Assert.True((await outbox.ReadAsync()).Queues[0] is { Name: "broken", IsPaused: true });
            await Assert.ThrowsAsync<ArgumentException>(() => outbox.DropMatchingAsync(new DeadLetterFilter { Ids = [] }));
            await outbox.ResumeAsync("broken");
        }
        else
        {
            await cluster.SucceedsAsync("outbox", "resume", "broken");
        }

        await UntilQueuesAreAsync(cluster, "hanging 3/0, mial 1/0");
    }

    [Theory]
    [InlineData(Host.Standalone, 3)]
    [InlineData(Host.Akka, 1)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_cluster_restored_with_a_hold_delivers_nothing_until_it_is_resumed(Host host, int nodes)
    {
        string backup = Path.Combine(_folder.FullName, "night.backup");
        string target = Path.Combine(_folder.FullName, "restored");
        await using (HostCluster old = await StartAsync(Host.Standalone, nodes: 1, Groups))
        {
            await SendAsync(old, "hanging");
            await HostCluster.UntilAsync(() => Task.FromResult(AttemptsAt("hanging") == 1));
            await old.SucceedsAsync("backup", backup);
        }

        _never.SetResult(DeliveryResult.Delivered);
        CliResult restore = await CommandLine.RunAsync("restore", backup, "--data", target, "--hold");
        Assert.Contains("outbox resume", restore.Output, StringComparison.Ordinal);
        string text = await File.ReadAllTextAsync(Path.Combine(target, "restore.conf"));
        string settings = text[(text.IndexOf('{', StringComparison.Ordinal) + 1)..text.LastIndexOf('}')];
        await using HostCluster cluster = await StartAsync(host, nodes, settings);

        await SendAsync(cluster, "mail");
        await HostCluster.UntilLeadsAsync(await cluster.ConnectAsync(), new GroupId(1), new NodeId((ulong)nodes));
        await UntilQueuesAreAsync(cluster, "hanging 1/0 paused, mail 1/0 paused");
        Assert.Single((await cluster.SucceedsAsync("health")).Split('\n'), line => line.Contains("It is held", StringComparison.Ordinal));
        await cluster.ReleaseAsync();
        await UntilQueuesAreAsync(cluster, "hanging 1/0 paused, mail 1/0 paused");
        await cluster.SucceedsAsync("outbox", "resume", "mail");
        await UntilQueuesAreAsync(cluster, "hanging 1/0 paused, mail 0/0");
        Assert.Equal(1, AttemptsAt("hanging"));

        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await UntilQueuesAreAsync(cluster, "");
        Assert.Equal(2, AttemptsAt("hanging"));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_group_without_a_leader_keeps_no_other_from_being_paused()
    {
        const string OneWithEach = """
            config.group = 0
            groups = [ { id = 1, name = lost, machine = sender, members = [1, 2] }, { id = 2, name = kept, machine = sender, members = [1] } ]
            """;
        await using HostCluster cluster = await StartAsync(Host.Standalone, nodes: 2, OneWithEach);
        await HostCluster.UntilLeadsAsync(await cluster.ConnectAsync(), new GroupId(1), new NodeId(2));
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await cluster.KillAsync(2);

        CliResult pause = await CommandLine.RunAsync("outbox", "pause", "--all", "--nodes", $"{cluster.AddressOf(1)}", "--timeout", "2s");

        Assert.Equal(1, pause.ExitCode);
        Assert.Contains("1 group(s) do not serve", pause.Errors, StringComparison.Ordinal);
        Assert.StartsWith("paused all queues in 1 of 1 groups", pause.Output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_commands_reach_what_a_machine_keeps_in_its_own_store()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, $"group-defaults.members = [1], {Groups}")
        {
            Machines = (_, machines) => machines.Add(new StateMachineDefinition("sender", version: 1, Owing)),
        }.StartAsync();
        await UntilQueuesAreAsync(cluster, "$entity 0/5, $timers 1/0");
        Assert.Contains("1 timer(s) are due, and the oldest is", await cluster.SucceedsAsync("health", "--strict"), StringComparison.Ordinal);
        await HostCluster.UntilAsync(() => Task.FromResult(Gauge("actorphysics.queue.pending", OwedQueues.Timers).Contains(1.0)));

        CliResult requeue = await cluster.RunAsync("outbox", "requeue", "--all");
        Assert.Equal(1, requeue.ExitCode);
        Assert.StartsWith("3 dead effects were requeued\n2 stay dead", requeue.Output, StringComparison.Ordinal);
        string id = (string)JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--dead", "--json"))!["effects"]![0]!["id"]!;
        Assert.Equal("""{"changed":0,"inDoubt":1}""", (await cluster.RunAsync("outbox", "requeue", id, "--json")).Output.Trim());
        Assert.Equal("1 of 1 dead effects were requeued\n", await cluster.SucceedsAsync("outbox", "requeue", id, "--force"));
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await UntilQueuesAreAsync(cluster, "$entity 4/1, $timers 1/0 paused");

        static OwingMachine Owing()
        {
            var machine = new OwingMachine { Pending = { Item(0, orderingKey: "") } };
            foreach (OutboundEffect message in ((uint[])[1, 2, 3, 4, 5]).Select(number => Item(number, "receiver")))
            {
                machine.Dead.Add(message.Id, new DeadEffect(message, 1, default, message.Id.Ordinal % 2 == 0 ? OwingMachine.InDoubt : "refused"));
            }

            return machine;
        }

        static OutboundEffect Item(uint number, string orderingKey)
        {
            var origin = new Coordinate(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(1));
            var id = new EffectId(new GroupIncarnation(7), origin, default, number);
            return new OutboundEffect(id, OwedQueues.Messages, orderingKey, default, default, null);
        }
    }

    [Theory]
    [InlineData("outbox requeue", "give either --all")]
    [InlineData("outbox drop --all --destination cards", "give either --all")]
    [InlineData("outbox drop --reason ", "--reason must not be empty")]
    [InlineData("outbox drop --older-than 5", "is not a duration")]
    [InlineData("outbox pause cards --timers", "give exactly one")]
    [InlineData("outbox resume", "give exactly one")]
    [InlineData("outbox pause $entity", "cannot be paused")]
    [InlineData("outbox resume ", "1 to 256 characters")]
    [InlineData("restore night.backup --verify --hold", "--hold needs --data")]
    public async Task A_command_that_makes_no_sense_is_refused_before_it_connects(string command, string error)
    {
        CliResult result = await CommandLine.RunAsync(command.Split(' '));

        Assert.Equal(2, result.ExitCode);
        Assert.Contains(error, result.Errors, StringComparison.Ordinal);
    }

    private static async Task SendAsync(HostCluster cluster, params string[] destinations)
    {
        ActorPhysicsClient client = await cluster.ConnectAsync();
        foreach (string destination in destinations)
        {
            await client.WriteAsync(new GroupId(1), Encoding.UTF8.GetBytes($"\"{destination}\""));
        }
    }

    /// <param name="expected">Each queue as "name pending/dead".</param>
    private static Task UntilQueuesAreAsync(HostCluster cluster, string expected)
    {
        string found = "";
        return Testing.Eventually.HoldsAsync(async () => (found = await ReadAsync()) == expected, () => $"expected '{expected}', not '{found}'");

        async Task<string> ReadAsync() => string.Join(", ", JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
            .Select(queue => $"{queue!["name"]} {queue["pending"]}/{queue["dead"]}{((bool)queue["paused"]! ? " paused" : "")}"));
    }

    /// <summary>The values of all nodes in this process.</summary>
    private static List<double> Gauge(string name, string destination)
    {
        List<double> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name)
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => values.AddRange(destination.Equals(tags[0].Value) ? [value] : []));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    private int AttemptsAt(string destination) => _attempts.Count(attempt => attempt == destination);

    private Task<HostCluster> StartAsync(Host host, int nodes, string groups) =>
        new HostCluster(host, nodes, $"group-defaults.members = [{string.Join(',', Enumerable.Range(1, nodes))}]\n{Policies}\n{groups}")
        {
            Machines = (_, machines) => machines.Add("sender", () => new Sender()),
            Effects = (_, effects) => Array.ForEach(
                ["hanging", "slow", "broken", "mail"],
                name => effects.Add(name, (_, _) => DeliverAsync(name)).SetPolicy(name, new DestinationPolicy { MaxInFlight = 1 })),
        }.StartAsync();

    private Task<DeliveryResult> DeliverAsync(string destination)
    {
        _attempts.Enqueue(destination);
        return destination switch
        {
            "hanging" or "slow" => _never.Task,
            "broken" when !_isMended => throw new InvalidOperationException("The API key is not set."),
            _ => Task.FromResult(DeliveryResult.Delivered),
        };
    }

    /// <summary>Emits an effect to the destination that the command names.</summary>
    private sealed class Sender : StateMachine<string, int>
    {
        private int _count;

        public override int Apply(in ApplyContext context, string command)
        {
            context.Emit(command, "", "{}"u8.ToArray());
            return ++_count;
        }

        public override IStateCapture Capture() => StateCapture.Json(_count);

        public override void Restore(Stream snapshot) => _count = StateCapture.ReadJson<int>(snapshot);
    }
}
