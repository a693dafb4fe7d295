using System.Collections.Immutable;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Runs;

/// <summary>Collects from a simulated run only what a real cluster gives: the nodes' statuses and the receiver's history.</summary>
/// <param name="surveyed">Takes the time, the statuses and whether the faults are over. Returns true to end the run.</param>
internal sealed class OperatorView(Func<TimeSpan, NodeStatus[], bool, bool> surveyed)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    public bool IsDone { get; private set; }

    public List<(string Key, FencingToken Token, string Body, bool WasExecuted)> Receipts { get; } = [];

    public void Record(EffectDelivery delivery, bool wasExecuted) =>
        Receipts.Add((delivery.IdempotencyKey.ToString(), delivery.Token, Convert.ToHexString(delivery.Effect.Payload.Span), wasExecuted));

    /// <param name="healed">Null during the faults. Afterwards only these replicas answer: the others stay faulty.</param>
    public void Poll(SimulationRun run, SimulatedProcess[] processes, Func<IReadOnlyList<Subject>?> healed) => run.Events.Plan(run.Events.Now + Pause, () =>
    {
        IReadOnlyList<Subject>? core = healed();
        IEnumerable<SimulatedProcess> answering = processes.Where(process => process.IsUp && core?.Contains(process.Subject!) != false);
        IsDone = surveyed(run.Events.Now.SinceBeginning, [.. answering.Select(process => StatusOf(process, run, processes))], core is not null);
        Poll(run, processes, healed);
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

    private static NodeStatus StatusOf(SimulatedProcess process, SimulationRun run, SimulatedProcess[] all)
    {
        ReplicaActor actor = process.Actor!;
        GroupStatus group = ReplicaReport.StatusOf(actor, process.Node, "main", actor.IsStopped ? process.Subject!.LastFault : "");
        return new NodeStatus(process.Node, default, default, "simulated", [group with { Evidence = ReplicaReport.EvidenceOf(actor) with { Digests = DigestsOf(actor) } }])
        {
            Evidence = new NodeEvidence(
                run.Plan.Options.ElectionTimeoutMaximum,
                [.. all.Select(peer => peer.Node).Where(peer => peer != process.Node && !((IProcessWorld)run).IsConnected(process.Index, peer))]),
        };
    }
}
