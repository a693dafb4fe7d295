using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>Something that goes on in a <see cref="SpaceRun"/> beside its key-value clients: another workload, or an operator's task.</summary>
internal interface IWorldPart
{
    /// <summary>The spaces that it needs. The config group creates them from the nodes' settings.</summary>
    IEnumerable<SpaceSettings> Spaces => [];

    /// <summary>How often each thing happened that a search should meet.</summary>
    IEnumerable<KeyValuePair<string, int>> Counts { get; }

    /// <summary>What it still waits for; null if nothing. After the healing and <see cref="SpaceRun.MayBegin"/>, it must become null.</summary>
    (Symptom Symptom, string What)? Unfinished { get; }

    /// <summary>Adds to a node's settings, at each start of the node.</summary>
    NodeOptions Configure(NodeOptions options) => options;

    /// <summary>Called once, after the nodes have started.</summary>
    void Start();

    /// <summary>Whether its clients have had an answer to something that they asked after this moment.</summary>
    bool IsServedSince(WorldTime since) => true;

    /// <summary>What must come true while the lasting fault goes on.</summary>
    bool IsServedInOutage(WorldTime since) => IsServedSince(since);

    /// <summary>Called once, if all has settled and nothing has gone wrong.</summary>
    void Finish()
    {
    }

    /// <summary>Called once, when the run is over.</summary>
    Judgement Judge() => new([]);
}
