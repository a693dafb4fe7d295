using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.World;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>A calm cluster without clients: the config group on three nodes, and a primary with its backup on two others. Each step waits for the one before.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class AssignmentJudgeTests : IDisposable
{
    private readonly SpaceRun _run = new(
        new SpacePlan(
            Calm.Plan(seed: 1, new GroupShape(5)) with { Clients = Calm.Clients with { Count = 0 } }, ShardingKind.Hash, Shards: 1, Replicas: 2, Changes: [], PieceBytes: 1024,
            new ControlPlan(Voters: 3, TimeSpan.FromMilliseconds(100), IsOfPolicy: false, new ConfigPolicy { Plans = false }, CourierBytesPerSecond: 1024, Changes: []))
        { MinInSync = 1 },
        trace: null);

    private ConfigDriver Driver => (ConfigDriver)_run.Driver;

    private IEnumerable<Evidence> Evidence => _run.Groups.SelectMany(group => group.Observatory.Evidence);

    public void Dispose() => _run.Cluster.Dispose();

    [Fact]
    public void A_primary_may_use_a_smaller_set_and_stop_leading_before_the_config_groups_commit_is_seen() => _run.Events.RunIsolated(() =>
    {
        GroupId shard = FoundSpace();
        SimulatedReplica config = _run.LeaderOf(SpaceRun.ConfigGroup)!, primary = _run.LeaderOf(shard)!, backup = _run.ReplicasOf(shard).Single(replica => replica != primary);
        Observatory group = primary.Group.Observatory;
        (LogIndex decided, LogIndex written) = (config.Actor!.Boundaries.Committed, group.Trunk.End.Index);

        // The config leader's disk hides that it drops the backup, and its followers do not hear of the commit.
        config.Node.Condition.IsFull = true;
        backup.Node.Crash();
        primary.Node.Order(shard, RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new() { Kind = CommandKind.User, Payload = KvCommands.Put("k", "v"u8) }));
        RunUntil(() => config.Actor.Boundaries.Committed > decided);
        foreach (SimulatedReplica follower in _run.ReplicasOf(SpaceRun.ConfigGroup).Where(replica => replica != config))
        {
            follower.Node.Pause(TimeSpan.FromMilliseconds(100));
        }

        // The primary commits alone and is gone before the judge looks again.
        RunUntil(() => group.Trunk.End.Index > written);
        primary.Node.Crash();
        Driver.Watch();

        Assert.False(backup.Subject.Vouches(group.Trunk.End));
        Assert.True(IsInSync(backup));
        RunUntil(() => !IsInSync(backup));
        Assert.Empty(Evidence);
    });

    private bool IsInSync(SimulatedReplica replica) => Driver.State.AssignmentOf(replica.Stream.Group, replica.Group.Founding.Incarnation).InSync.Contains(replica.Subject.Id);

    private GroupId FoundSpace()
    {
        foreach (SimulatedNode node in _run.Nodes)
        {
            node.Start(ProcessVersion.Same);
        }

        RunUntil(() => Driver.State.Nodes.Count == _run.Nodes.Count);
        foreach (NodeId seat in _run.ReplicasOf(SpaceRun.ConfigGroup).Select(replica => replica.Node.Node).ToArray())
        {
            RunUntil(() =>
            {
                Driver.AskIfIdle(new DrainNode(seat, Drain: true));
                return Driver.State.Nodes[seat].Draining;
            });
        }

        RunUntil(() =>
        {
            Driver.AskIfIdle(new CreateSpace(_run.SpaceSettings));
            return Driver.Map is not null;
        });
        WorldTime settled = _run.Events.Now + TimeSpan.FromSeconds(3);
        RunUntil(() => _run.Events.Now > settled && Driver.IsIdle);
        return Driver.Map!.Shards[0].Group;
    }

    /// <summary>The judge looks before each event, and so not after the last one.</summary>
    private void RunUntil(Func<bool> condition)
    {
        WorldTime deadline = _run.Events.Now + TimeSpan.FromSeconds(30);
        while (!condition())
        {
            Driver.Watch();
            Assert.Empty(Evidence);
            Assert.True(_run.Events.TryNext(deadline, out WorldEvent? next), $"the step never happened; under way: {Driver.Describe()}");
            next!.Happen();
        }
    }
}
