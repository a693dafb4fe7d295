using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>An operator who stops each node in order and starts it with a later version. The next node waits until all run and are ready.</summary>
internal sealed class RollingDeployment(SpaceRun run, TimeSpan at, SeededRandom random) : IWorldPart
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    // A new leader's sweep looks every 2 s. Its first look indexes the stamps, and a later one rewrites the states.
    private static readonly TimeSpan Observation = TimeSpan.FromSeconds(7);

    private readonly Queue<SimulatedNode> _left = new(run.InService);
    private readonly Tally _tally = new();
    private WorldTime _end;

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts;

    public (Symptom Symptom, string What)? Unfinished =>
        _left.TryPeek(out SimulatedNode? next) ? (Symptom.ChangeUnfinished, $"the deployment is at {next.Node}: {Obstacle ?? "it stops"}")
        : run.Events.Now < _end ? (Symptom.ChangeUnfinished, "the operator watches the new build")
        : null;

    private string? Obstacle => run.InService.Select(UnreadinessOf).FirstOrDefault(reason => reason is not null);

    public void Start() => run.After(at, StopNext);

    private static string? UnreadinessOf(SimulatedNode node) => node.Process is not { } process ? $"{node.Node} is down"
        : Health.OfNode(process.Core.Status.Read()) is { Level: HealthLevel.Unhealthy } health ? $"{node.Node} is {health}"
        : null;

    private void StopNext()
    {
        // Reading the health looks at the clock, which would use up a stall that is meant for the node.
        if (run.InService.Any(node => node.Clock.StallAtNextLook > TimeSpan.Zero) || Obstacle is not null)
        {
            run.After(Pause, StopNext);
            return;
        }

        NodeProcess process = _left.Peek().Process!;
        run.Trace?.Note($"-- the operator stops {process.Node.Node}");
        Task? drain = run.Entities is { DrainsCalls: true } ? null : Task.CompletedTask;
        if (drain is null)
        {
            process.Act(() => drain = process.Core.Entities!.DrainCallsAsync());
        }

        AwaitDrain(process, () => drain is { IsCompleted: true });
    }

    private void AwaitDrain(NodeProcess process, Func<bool> isDrained)
    {
        if (process.IsAlive && !isDrained())
        {
            run.After(Pause, () => AwaitDrain(process, isDrained));
            return;
        }

        process.HasDrainedCalls = isDrained();
        process.Act(() => LeadershipHandover.Begin(process.Core));
        AwaitHandover(process, run.Events.Now + process.Core.Options.Node.ShutdownTimeout);
    }

    private void AwaitHandover(NodeProcess process, WorldTime deadline)
    {
        bool isHandedOver = process.Core.Handover is { Pending: 0 };
        if (process.IsAlive && !isHandedOver && run.Events.Now < deadline)
        {
            run.After(Pause, () => AwaitHandover(process, deadline));
            return;
        }

        _tally.Add(isHandedOver ? "OrderlyStop" : "StopCutShort");
        process.Node.Crash();
        run.After(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(1)), () => Upgrade(process.Node));
    }

    private void Upgrade(SimulatedNode node)
    {
        // The end of another fault may have started it meanwhile.
        node.Crash();
        node.Start(ProcessVersion.Later);
        _left.Dequeue();
        if (_left.Count > 0)
        {
            run.After(Pause, StopNext);
        }
        else if (run.Entities is not null)
        {
            _end = run.Events.Now + Observation;
        }
    }
}
