using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class MissedSplitTests
{
    [Theory]
    [BothHosts]
    public async Task A_split_does_not_wait_for_a_node_that_is_down_whose_older_build_then_stops_until_its_upgrade(Host host)
    {
        int third = 2;
        await using HostCluster cluster = await new HostCluster(host, settings: "config { absent-after = 1 h, repair-after = 1 h }")
        {
            Machines = (node, machines) => machines.Add("tally", () => new Tally(), version: node == 3 ? third : 2),
        }.StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1, 2);
        var control = new ControlClient(client);
        await control.CreateSpaceAsync(new SpaceSettings { Name = "tallies", Specification = "tally", InitialShards = 1 });
        var tallies = new MachineSpaceClient<string, long, string, long>(client, "tallies", SpaceKey.OfText, SpaceKey.OfText);
        string[] keys = [.. Enumerable.Range(0, 32).Select(each => $"key-{each}")];
        await Task.WhenAll(keys.Select(key => tallies.ApplyAsync(key).AsTask()));
        ImmutableArray<GroupId> before = await GroupsAsync();

        // An absent node gets no replicas. A broken link hastens that verdict, but only for a config leader that has heard from the node.
        await UntilLeadsAsync(client, new GroupId(2), new NodeId(3));
        await cluster.KillAsync(3);

        // The first attempt may go to the node that has just died.
        ControlResult split = null!;
        await UntilAsync(async () => (split = await control.SplitIntoAsync("tallies", 2, timeout: Cli.Tests.Cli.Patience)).Outcome != ControlOutcome.Unknown);

        Assert.True(split.IsSo, split.Detail);
        GroupId taker = Assert.Single((await GroupsAsync()).Except(before));
        Assert.All(await Task.WhenAll(keys.Select(key => tallies.ApplyAsync(key).AsTask())), reply => Assert.Equal(2, reply.Result));
        third = 1;
        await cluster.StartAsync(3);
        await UntilAsync(async () => await TakerOnThirdAsync() is { StoppedBecause.Length: > 0 });
        Assert.Contains("this node has version 1: upgrade it", (await TakerOnThirdAsync())!.StoppedBecause, StringComparison.Ordinal);

        await cluster.KillAsync(3);
        third = 2;
        await cluster.StartAsync(3);
        await UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(3)).Level == HealthLevel.Healthy);
        await UntilLeadsAsync(client, taker, new NodeId(3));
        Assert.All(await Task.WhenAll(keys.Select(key => tallies.ApplyAsync(key).AsTask())), reply => Assert.Equal(3, reply.Result));

        async Task<ImmutableArray<GroupId>> GroupsAsync() => [.. (await control.DescribeAsync("tallies"))!.Map.Shards.Select(shard => shard.Group)];

        async Task<ReplicaStatus?> TakerOnThirdAsync() =>
            (await cluster.StatusAsync(3)).Groups.Where(group => group.Group == taker).SelectMany(group => group.Replicas).FirstOrDefault(replica => replica.IsLocal);
    }

    /// <summary>Counts the commands of each key. They need version 2, so one that is applied shows that version to be in force.</summary>
    private sealed class Tally : StateMachine<string, long, string, long>, IVersioned<string, string>, IPartitioned<string, string>
    {
        private ImmutableSortedDictionary<string, long> _counts = ImmutableSortedDictionary<string, long>.Empty;

        public override long Apply(in ApplyContext context, string command) => (_counts = _counts.SetItem(command, Query(command) + 1))[command];
        public override long Query(string query) => _counts.GetValueOrDefault(query);
        public override IStateCapture Capture() => StateCapture.Json(_counts);
        public override void Restore(Stream snapshot) => _counts = StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(snapshot);
        public int VersionOfCommand(string command) => 2;
        public SpaceKey? KeyOfCommand(string command) => SpaceKey.OfText(command);
        public SpaceKey? KeyOfQuery(string query) => SpaceKey.OfText(query);
        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _counts, range, kind));
        public void Absorb(Stream part) => _counts = KeyedState.Join(_counts, StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(part));
        public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_counts, range);
    }
}
