using System.Text;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Simulation.Levels;

/// <summary>The part of a run in which causal sessions use every level, beside the run's other clients and on the same keys.</summary>
internal sealed class LevelWorld
{
    private const ulong Purpose = 22;

    private readonly SessionClient[] _sessions;

    public LevelWorld(IClientWorld run, SimulationPlan plan, KeyValueWorkload workload)
    {
        (Run, Plan, Workload) = (run, plan, workload);
        SeededRandom random = SeededRandom.For(plan.Seed, Purpose);
        _sessions = [.. Enumerable.Range(plan.Clients.Count, plan.Clients.Sessions).Select(index => new SessionClient(index, this, random.Fork()))];
        foreach (SessionClient session in _sessions)
        {
            session.PlanNext();
        }
    }

    public IClientWorld Run { get; }
    public SimulationPlan Plan { get; }
    public KeyValueWorkload Workload { get; }
    public ClientNetwork Clients => Run.Clients;
    public List<OperationRecord> WeakWrites { get; } = [];

    /// <summary>The space of the keys, once it exists; null in a run of one group.</summary>
    public Func<SpaceId?>? Space { get; init; }

    /// <summary>Whether no session waits for an answer.</summary>
    public bool IsIdle => _sessions.All(session => session.IsIdle);

    public Observatory ObservatoryOf(GroupId group) => Run.Observatories.First(each => each.Key == group).Value;

    /// <summary>A group with a running replica that still takes a key for its own, although a later owner has it; null if there is none.</summary>
    public GroupId? StaleOwnerOf(string key)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(key);
        ReplicaActor[] owners =
        [
            .. Clients.Cluster.Nodes.SelectMany(node => node.Replicas).Select(replica => replica.Actor).OfType<ReplicaActor>()
                .Where(actor => actor.Ownership is { } keys && keys.Space == Space?.Invoke() && keys.Owns(bytes) && LocalReads.Unfitness(actor) is null)
                .OrderBy(actor => actor.Ownership!.Since),
        ];
        return owners is [var oldest, .., var newest] && oldest.Group != newest.Group ? oldest.Group : null;
    }

    /// <summary>Enters the weak writes into the history, under the sessions in which nodes forwarded them. Call it before the history is judged.</summary>
    public void RecordForwardedWrites()
    {
        foreach (LoggedCommand command in LoggedCommands.Of(Run).Where(command => command.Kind == CommandKind.User))
        {
            if (WeakWrites.Find(each => each.Drawn.Payload.AsSpan().SequenceEqual(command.Payload)) is not { } write)
            {
                continue;
            }

            Run.History.Commands[(command.Session, command.Sequence)] = write;
            if (command.Result is null)
            {
                continue;
            }

            if (write.Result.Length > 0)
            {
                ObservatoryOf(command.Place.Coordinate.Group).Report(Symptom.ExecutedTwice, InvariantNames.ExactlyOnce, $"{write} took effect at {write.Place} and at {command.Place}");
            }

            // The client's own knowledge of the coordinate stays, for the judges to compare.
            (write.Place, write.Result) = (write.Place == default ? command.Place : write.Place with { Ordinal = command.Place.Ordinal }, command.Result);
        }
    }
}
