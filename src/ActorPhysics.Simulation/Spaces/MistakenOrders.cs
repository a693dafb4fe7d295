using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>Orders that would cost a group a running member, as a mistyped id gives them. The node must refuse them, and <see cref="HostingJudge"/> sees if it obeys.</summary>
internal sealed class MistakenOrders(SpaceRun run, SeededRandom random) : IWorldPart
{
    private static readonly TimeSpan MeanPause = TimeSpan.FromSeconds(1);

    private int _given;

    public IEnumerable<KeyValuePair<string, int>> Counts => [KeyValuePair.Create("MistakenOrder", _given)];

    public (Symptom Symptom, string What)? Unfinished => null;

    public void Start() => run.After(random.Exponential(MeanPause), () =>
    {
        if (run.Events.Now.SinceBeginning < run.Plan.World.FaultPhase)
        {
            Give();
            Start();
        }
    });

    private void Give()
    {
        // An order to a paused node waits, and may be right by the time that it is read.
        SimulatedReplica[] running = [.. run.InService.Where(node => !node.IsPaused).SelectMany(node => node.Replicas)
            .Where(replica => replica.Actor is { Role: not (LineRole.Starting or LineRole.Retired), NeverBegan: false })];
        if (running.Length == 0)
        {
            return;
        }

        SimulatedReplica victim = random.Pick(running);
        (GroupId group, ReplicaId id) = (victim.Stream.Group, victim.Stream.Replica);
        _given++;
        switch (random.Below(3))
        {
            case 0:
                victim.Node.Order(group, RequestKind.DiscardReplica, ProtoEncoding.ToArray<DiscardReplicaOperation.Encoder, DiscardReplicaOperation>(new(id)));
                break;
            case 1:
                victim.Node.Host(group, new HostReplicaOperation(new ReplicaId(id.Value + (NodeOrders.IdStride * NodeOrders.IdStride))));
                break;
            default:
                var other = new GroupIncarnation(victim.Group.Founding.Incarnation.Value ^ 2);
                victim.Node.Order(group, RequestKind.RetireGroup, ProtoEncoding.ToArray<RetireGroupOperation.Encoder, RetireGroupOperation>(new(other, "another incarnation is over")));
                break;
        }
    }
}
