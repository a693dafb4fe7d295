using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>A command with the time of its entry and the machine version in force there.</summary>
internal sealed record ScriptStep(DrawnOperation Command, LogTime Time, int Version)
{
    public byte[] Payload => Command.Payload;

    public override string ToString() => $"{Command.Operation} under version {Version}";
}

/// <summary>The commands and queries that one seed draws for the trials.</summary>
internal sealed record Script(ImmutableArray<DrawnOperation> Commands, ImmutableArray<DrawnOperation> Queries, ulong Seed)
{
    private const int MostQueries = 12;
    private const ulong FirstTimeMs = 1_700_000_000_000;
    private const int DayMs = 24 * 60 * 60 * 1000;

    /// <summary>Draws as the plan's clients would.</summary>
    public static Script Draw(IWorkload workload, SimulationPlan plan, int commands)
    {
        SeededRandom random = SeededRandom.For(plan.Seed, 30);
        int count = (int)Math.Min(commands, (long)plan.Clients.MostOperations * plan.Clients.Count);
        return new Script(
            [.. Operations(read: false)],
            workload.HasQueries ? [.. Operations(read: true).DistinctBy(query => Convert.ToHexString(query.Payload), StringComparer.Ordinal).Take(MostQueries)] : [],
            plan.Seed);

        IEnumerable<DrawnOperation> Operations(bool read) =>
            Enumerable.Range(0, count).Select(index => workload.Draw(random, index % plan.Clients.Count, (ulong)index + 1, read));
    }

    /// <summary>The version that a leader with this state waits for before it logs the command; null if it cannot decode the command.</summary>
    public static int? VersionOf(ReplicatedState leader, DrawnOperation command)
    {
        var view = new CommandView { Payload = command.Payload };
        return leader.Commands.Validate(view) is null ? leader.Commands.VersionOf(view) : null;
    }

    /// <summary>The commands that a leader logs, in a group that goes through every version up to the machine's.</summary>
    public ImmutableArray<ScriptStep> StepsOf(StateMachineDefinition machine)
    {
        ReplicatedState leader = new LoneReplica(machine).State;
        return [.. Timed(Commands, 1, leader.IsVersioned ? machine.Version : 1).Where(step => VersionOf(leader, step.Command) <= step.Version)];
    }

    /// <summary>Gives the commands times, and versions that rise evenly from the first to the last.</summary>
    public IEnumerable<ScriptStep> Timed(IReadOnlyList<DrawnOperation> commands, int firstVersion, int lastVersion, LogTime? after = null)
    {
        SeededRandom random = SeededRandom.For(Seed, 31);
        ulong time = after?.UnixMilliseconds ?? FirstTimeMs;
        for (int index = 0; index < commands.Count; index++)
        {
            time += (ulong)random.Below(random.OneIn(20) ? DayMs : 1000);

            // The last version is the one that will be deployed, so it gets half of the commands or more.
            long raises = 2L * index * (lastVersion - firstVersion) / commands.Count;
            yield return new ScriptStep(commands[index], new LogTime(time), (int)Math.Min(lastVersion, firstVersion + raises));
        }
    }
}
