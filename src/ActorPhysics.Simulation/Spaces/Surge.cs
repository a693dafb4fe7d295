using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// A front end gets more reads than the cluster can serve, from callers who give up after two seconds. It must go on answering while that lasts,
/// and refuse nothing soon after. Simulated nodes take no CPU time, so a queue before them stands in for their capacity.
/// </summary>
internal sealed class Surge(SpaceRun run, SeededRandom random) : IWorldPart
{
    private const double CalmLoad = 0.3;
    private const double LeastShare = 0.6;

    private static readonly TimeSpan Cost = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Onset = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan Peak = TimeSpan.FromSeconds(4);

    private readonly Tally _tally = new();
    private WorldTime _busyUntil;

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts;

    public (Symptom Symptom, string What)? Unfinished => null;

    private SimulatedRoute Route => field ??=
        new(run.Events, () => WorldTime.Max(_busyUntil, run.Events.Now) - run.Events.Now);

    public void Start()
    {
    }

    /// <summary>Call it when the cluster is sound.</summary>
    /// <param name="advance">Lets the world go on until a moment.</param>
    public void Endure(Action<WorldTime> advance)
    {
        var network = new ClientNetwork(run.Cluster, random)
        {
            ConfigGroup = SpaceRun.ConfigGroup,
            IsReliable = true,
            Misdirects = false,
            DelayOf = (kind, operation) => kind == RequestKind.Read && operation.IndexOf("surge/"u8) >= 0 ? TakeTurn() : TimeSpan.Zero,
        };
        ClientPlan plan = run.Plan.World.Clients with { OperationDeadline = Patience, AttemptTimeout = Patience };
        var front = new ClientProcess("front end", network, plan, random.Fork());
        double load = 2 + random.Fraction();
        run.Trace?.Note($"== a surge of {load:0.0} times the capacity");

        Phase calm = Offer(front, run.Events.Now, Patience, CalmLoad);
        Phase onset = Offer(front, calm.End, Onset, load);
        Phase peak = Offer(front, onset.End, Peak, load);
        Phase after = Offer(front, peak.End + Patience, Patience / 2, CalmLoad);
        advance(after.End + (Patience / 2));
        front.IsDead = true;

        _tally.Add("SurgeAnswered", peak.Answered);
        _tally.Add("SurgeRefused", peak.Refused);
        if (run.Events.Now >= after.End && (peak.Answered < LeastShare * (Peak / Cost) || after.Refused > 0))
        {
            string detail = $"a surge got {peak.Answered} answers in time where {Peak / Cost} were possible, and {after.Refused} refusals after it";
            run.Report(Symptom.Unanswered, InvariantNames.Liveness, detail);
        }
    }

    private TimeSpan TakeTurn()
    {
        _busyUntil = WorldTime.Max(_busyUntil, run.Events.Now) + Cost;
        return _busyUntil - run.Events.Now;
    }

    private Phase Offer(ClientProcess front, WorldTime from, TimeSpan length, double load)
    {
        var phase = new Phase(from + length);
        for (WorldTime at = from; at < phase.End; at += random.Exponential(Cost / load))
        {
            run.Events.Plan(at, () => front.Watch(AskAsync(new SpaceClient(front.Client, run.SpaceSettings.Name), phase)));
        }

        return phase;
    }

    private async Task AskAsync(SpaceClient space, Phase phase)
    {
        WorldTime asked = run.Events.Now;
        var key = ByteString.CopyFromUtf8($"surge/{random.Below(100)}");
        byte[] query = run.Entities is null
            ? KvCommands.Get(key.ToStringUtf8())
            : EntityRequests.Encode(new EntityRequest { Key = key, Load = true });
        try
        {
            await Route.RunAsync(() => space.ReadAsync(key.Memory, query).AsTask()).ConfigureAwait(false);
            phase.Answered += run.Events.Now - asked <= Patience ? 1 : 0;
        }
        catch (RequestException failure)
        {
            phase.Refused += failure is OverloadedException ? 1 : 0;
        }
    }

    /// <summary>What became of the requests that arrived in one period.</summary>
    private sealed class Phase(WorldTime end)
    {
        public WorldTime End => end;

        public int Answered { get; set; }

        public int Refused { get; set; }
    }
}
