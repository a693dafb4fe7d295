using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>A client that writes key after key for as long as a backup's process lives. The run's own clients write too seldom to show that two captures are apart.</summary>
internal sealed class BackupLoad : IClientWorld
{
    // Above the numbers of the run's own clients, and of the processes that they go on as.
    private const int FirstIndex = 1000;
    private static readonly TimeSpan ThinkTime = TimeSpan.FromMilliseconds(30);

    private readonly IClientWorld _run;
    private readonly ClientProcess _backup;
    private readonly SimulatedClient _client;

    public BackupLoad(SpaceRun run, int number, ClientProcess backup, SeededRandom random)
    {
        (_run, _backup) = (run, backup);
        ClientPlan plan = run.Plan.World.Clients with { Count = FirstIndex, ThinkTime = ThinkTime, ReadsPercent = 0, MisdirectedPercent = 0 };
        _client = new SimulatedClient(FirstIndex + number, plan, KeyValueWorkload.Sharded, this, random);
        _client.Begin();
    }

    /// <summary>The write under way, or null.</summary>
    public OperationRecord? Current => _client.Current;

    public ClientNetwork Clients => _run.Clients;
    public ClientHistory History => _run.History;
    public IEnumerable<KeyValuePair<GroupId, Observatory>> Observatories => _run.Observatories;
    public bool MayBegin => _run.MayBegin && !_backup.IsDead;

    public ulong NextOperationNumber() => _run.NextOperationNumber();

    public PartAnchor TargetOf(DrawnOperation operation) => _run.TargetOf(operation);
}
