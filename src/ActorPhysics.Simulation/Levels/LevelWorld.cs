using System.Text;
using ActorPhysics.Actors.Levels;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Levels;

/// <summary>The part of a run in which causal sessions use every level, beside the run's other clients and on the same keys.</summary>
internal sealed class LevelWorld
{
    private const ulong Purpose = 22;

    private readonly SimulatedNetwork _network;
    private readonly SessionClient[] _sessions;

    public LevelWorld(IClientWorld run, SimulationPlan plan, SimulatedNetwork network, KeyValueWorkload workload)
    {
        (Run, Plan, _network, Workload, Random) = (run, plan, network, workload, SeededRandom.For(plan.Seed, Purpose));
        _sessions = [.. Enumerable.Range(plan.Clients.Count, plan.Clients.Sessions).Select(index => new SessionClient(index, this, Random.Fork()))];
        foreach (SimulatedNode node in Clients.Nodes)
        {
            node.LevelWorld = this;
        }

        foreach (SessionClient session in _sessions)
        {
            session.PlanNext();
        }
    }

    public IClientWorld Run { get; }
    public SimulationPlan Plan { get; }
    public KeyValueWorkload Workload { get; }
    public SeededRandom Random { get; }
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
            .. Clients.Nodes.SelectMany(node => node.Replicas).Select(replica => replica.Actor).OfType<ReplicaActor>()
                .Where(actor => actor.Ownership is { } keys && keys.Space == Space?.Invoke() && keys.Owns(bytes) && LocalReads.Unfitness(actor) is null)
                .OrderBy(actor => actor.Ownership!.Since),
        ];
        return owners is [var oldest, .., var newest] && oldest.Group != newest.Group ? oldest.Group : null;
    }

    /// <summary>Carries a message to the process that runs on a node now.</summary>
    public void Post(SimulatedNode from, SimulatedNode to, Action arrive)
    {
        if (from == to)
        {
            arrive();
            return;
        }

        int run = to.Run;
        _network.Post(from.Index, to.Index, from.Stall, () =>
        {
            if (to.Run == run)
            {
                to.Act(arrive);
            }
        });
    }

    /// <summary>Enters a forwarder's session or weak write into the history. Returns what checks the leader's response, even if that is then lost.</summary>
    public Action<byte[]> WatchForwarded(ReadOnlySpan<byte> encoded)
    {
        if (CommandView.TryRead(encoded, out CommandView command, out _) && command.Kind == CommandKind.OpenSession)
        {
            ulong nonce = command.Session.Value;
            return bytes =>
            {
                if (LevelNode.Decode(bytes) is { Outcome: ResponseOutcome.Ok } response && SessionOpened.TryRead(response.Result, out SessionOpened opened))
                {
                    Clients.Sessions[nonce] = opened.Session;
                }
            };
        }

        byte[] payload = command.Payload.ToArray();
        OperationRecord write = Run.History.Commands[(command.Session, command.Sequence)] = WeakWrites.FindLast(each => each.Drawn.Payload.AsSpan().SequenceEqual(payload))!;
        return bytes =>
        {
            if (LevelNode.Decode(bytes) is not { Outcome: ResponseOutcome.Ok } response)
            {
                return;
            }

            var place = new CommandPlace(response.Coordinate, response.Ordinal);
            if (write.Place != default && write.Place != place)
            {
                ObservatoryOf(response.Frontier.Group).Report(Symptom.ExecutedTwice, InvariantNames.ExactlyOnce, $"{write} took effect at {write.Place} and at {place}");
            }

            (write.Place, write.Result) = (place, response.Result.ToArray());
        };
    }
}
