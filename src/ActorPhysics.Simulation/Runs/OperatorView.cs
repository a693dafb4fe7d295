using System.Collections.Immutable;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Runs;

/// <summary>Collects from a simulated run only what a real cluster gives: the nodes' statuses and the receiver's history.</summary>
/// <param name="surveyed">Takes the time, the statuses and whether the faults are over. Returns true to end the run.</param>
internal sealed class OperatorView(Func<TimeSpan, NodeStatus[], bool, bool> surveyed)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    internal bool IsDone { get; private set; }

    public List<(string Key, FencingToken Token, string Body, bool WasExecuted)> Receipts { get; } = [];

    internal void Record(EffectDelivery delivery, bool wasExecuted) =>
        Receipts.Add((delivery.IdempotencyKey.ToString(), delivery.Token, Convert.ToHexString(delivery.Effect.Payload.Span), wasExecuted));

    /// <param name="healed">Null during the faults. Afterwards only these replicas answer: the others stay faulty.</param>
    internal void Poll(SimulatedCluster cluster, Func<IEnumerable<Subject>?> healed) => cluster.Events.Plan(cluster.Events.Now + Pause, () =>
    {
        IEnumerable<Subject>? core = healed();
        IEnumerable<SimulatedNode> answering = cluster.Nodes.Where(node => node.IsUp && core?.Contains(node.Subject) != false);
        IsDone = surveyed(cluster.Events.Now.SinceBeginning, [.. answering.Select(StatusOf)], core is not null);
        Poll(cluster, healed);
    });

    /// <summary>What a node takes when the group is idle at this index.</summary>
    private static ImmutableArray<ReplicaDigest> DigestsOf(ReplicaActor actor)
    {
        if (actor.IsStopped || !actor.KeepsState)
        {
            return [];
        }

        using IStateCapture capture = actor.Engine.State.Machine.Capture();
        using var output = new DigestStream(CancellationToken.None);
        capture.WriteTo(output);
        return [new ReplicaDigest(output.Digest, actor.Progress.Applied.Index)];
    }

    private static NodeStatus StatusOf(SimulatedNode node)
    {
        NodeStatus status = node.Process!.Core.Status.Read(asked: new StatusOperation { WithEvidence = true });
        return status with { Groups = [.. status.Groups.Select(group => group with { Evidence = group.Evidence! with { Digests = DigestsOf(node.Actor!) } })] };
    }
}
