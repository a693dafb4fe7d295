using System.Diagnostics;
using System.Runtime.CompilerServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>Finds the version of a machine whose test names none: the highest that a drawn command needs, or at which the machine's behaviour changes.</summary>
internal static class VersionProbe
{
    private const int VersionsAhead = 8;
    private const int AppliedCommands = 200;

    /// <param name="least">The answer for a versioned machine that shows no sign of a higher version, unless it rejects this one.</param>
    public static int Of(StateMachineDefinition machine, Script script, int least)
    {
        ReplicatedState leader = new LoneReplica(machine).State;
        if (!leader.IsVersioned)
        {
            return 1;
        }

        DrawnOperation[] commands = [.. script.Commands.Where(command => Script.VersionOf(leader, command) is not null)];
        int needed = commands.Select(command => Script.VersionOf(leader, command)!.Value).Append(1).Max();
        ScriptStep[] steps = [.. script.Timed([.. commands.Take(AppliedCommands)], needed, needed)];
        int found = needed;
        (Behaviour last, Behaviour current) = (Observe(machine, steps, needed), Observe(machine, steps, needed + 1));
        for (int version = needed + 1; version <= needed + VersionsAhead; version++)
        {
            Behaviour next = Observe(machine, steps, version + 1);
            if (last.Fault is not null || Rejects(current.Fault, next.Fault))
            {
                break;
            }

            found = version <= least || current.Fault is not null || !string.Equals(current.Trace, last.Trace, StringComparison.Ordinal) ? version : found;
            if (found == version && !string.Equals(Observe(machine, steps, version).Trace, current.Trace, StringComparison.Ordinal))
            {
                // It is not deterministic, so every later version would differ too.
                break;
            }

            (last, current) = (current, next);
        }

        return found;
    }

    /// <summary>Tells a machine that throws on a version that it does not know from one whose new branch is broken.</summary>
    private static bool Rejects(Exception? fault, Exception? ofNextVersion) =>
        fault is SwitchExpressionException or UnreachableException or NotSupportedException
        || (fault is not null && ofNextVersion is not null && !string.Equals(fault.Message, ofNextVersion.Message, StringComparison.Ordinal));

    private static Behaviour Observe(StateMachineDefinition machine, ScriptStep[] steps, int version)
    {
        var instance = new BareMachine(machine);
        try
        {
            string results = string.Join('\n', steps.Select(step => instance.Apply(new ApplyContext(default, default, step.Time) { MachineVersion = version }, step.Payload)));
            return new Behaviour(results + instance.State(), Fault: null);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return new Behaviour("", fault);
        }
    }

    private sealed record Behaviour(string Trace, Exception? Fault);
}
