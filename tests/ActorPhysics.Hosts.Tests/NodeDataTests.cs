using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Today's code replays what a real node has stored.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NodeDataTests
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task The_logs_of_split_shards_replay_and_a_changed_rule_is_named(Host host)
    {
        await using HostCluster cluster = await RunAsync(host, "", async (running, seats) =>
        {
            for (int i = 0; i < 30; i++)
            {
                await seats.ApplyAsync(new Reserve(i % 2 == 0 ? "aida" : "tosca"));
                if (i == 14)
                {
                    await running.SucceedsAsync("split", "seats", "1", "--at", "m");
                }
            }
        });
        string path = cluster.DataOf(1);

        // Each shard's last entry may lack its digest, and a command that was sent to the wrong shard has one.
        Assert.InRange(NodeDataTest.Replay(() => new Seats(), "seats", path), 28, long.MaxValue);
        AssertFails(() => new Seats(most: 4), "seats", path, @"other results.* for entry \d+ \(Reserve\)");
        AssertFails(() => new Seats(destination: "post"), "seats", path, "other effects");
        AssertFails(() => new Seats(), "seat", path, "no log of state machine 'seat'.*seats");
        Assert.Throws<FileNotFoundException>(() => NodeDataTest.Replay(() => new Seats(), "seats", path + "-missing"));
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_trimmed_log_replays_from_its_snapshots(Host host)
    {
        await using HostCluster cluster = await RunAsync(host, "snapshots.every-entries = 12", async (running, seats) =>
        {
            ActorPhysicsClient client = await running.ConnectAsync();
            await HostCluster.UntilAsync(async () =>
            {
                GroupId shard = (await seats.ApplyAsync(new Reserve("aida"))).Coordinate.Group;
                return (await client.StatusAsync()).SelectMany(node => node.Status?.Groups ?? [])
                    .Any(group => group.Group == shard && group.Replicas.Any(replica => replica.TrimmedThrough.Value > 0));
            });
        });

        Assert.True(NodeDataTest.Replay(() => new Seats(), "seats", cluster.DataOf(1)) > 0);
        AssertFails(() => new Seats(restores: false), "seats", cluster.DataOf(1), "from its snapshot at entry");
    }

    [Fact]
    public async Task A_log_without_digests_does_not_pass()
    {
        await using HostCluster cluster = await RunAsync(Host.Standalone, "result-check.mode = off", async (_, seats) =>
        {
            await seats.ApplyAsync(new Reserve("aida"));
            await seats.ApplyAsync(new Reserve("aida"));
        });

        AssertFails(() => new Seats(), "seats", cluster.DataOf(1), "Nothing in .* can be compared");
    }

    private static void AssertFails(Func<Seats> create, string name, string path, string pattern) =>
        Assert.Matches(pattern, Assert.Throws<InvalidOperationException>(() => NodeDataTest.Replay(create, name, path)).Message);

    private static async Task<HostCluster> RunAsync(Host host, string settings, Func<HostCluster, MachineSpaceClient<Reserve, int, Reserve, int>, Task> use)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, settings)
        {
            Machines = (_, machines) => machines.Add("seats", () => new Seats()),
            Effects = (node, effects) => effects.Add("mail", (_, _) => Task.FromResult(DeliveryResult.Delivered)),
        }.StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () =>
            (await new ControlClient(client).CreateSpaceAsync(new SpaceSettings { Name = "seats", Specification = "seats", Sharding = ShardingKind.Ordered, Replicas = 1 })).IsSo);
        await use(cluster, new(client, "seats", reserve => SpaceKey.OfText(reserve.Show), reserve => SpaceKey.OfText(reserve.Show)));
        await cluster.KillAsync(1);
        return cluster;
    }

    private sealed record Reserve(string Show);

    private sealed class Seats(int most = 100, string destination = "mail", bool restores = true) : StateMachine<Reserve, int, Reserve, int>, IPartitioned<Reserve, Reserve>
    {
        private ImmutableSortedDictionary<string, int> _taken = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

        public override int Apply(in ApplyContext context, Reserve command)
        {
            _taken = _taken.SetItem(command.Show, Math.Min(most, Query(command) + 1));
            context.Emit(destination, "", "reserved"u8);
            return Query(command);
        }

        public override int Query(Reserve query) => _taken.GetValueOrDefault(query.Show);

        public override IStateCapture Capture() => StateCapture.Json(_taken);

        public override void Restore(Stream snapshot) => _taken = restores ? Read(snapshot) : throw new InvalidDataException("another shape");

        public SpaceKey? KeyOfCommand(Reserve command) => SpaceKey.OfText(command.Show);

        public SpaceKey? KeyOfQuery(Reserve query) => SpaceKey.OfText(query.Show);

        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _taken, range, kind));

        public void Absorb(Stream part) => _taken = KeyedState.Join(_taken, Read(part));

        public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_taken, range);

        private static ImmutableSortedDictionary<string, int> Read(Stream stream) => StateCapture.ReadJson<ImmutableSortedDictionary<string, int>>(stream);
    }
}
