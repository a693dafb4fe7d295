using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Fails a run in which a command or a query on disk touches too many rows, since such a step would grow with its shard.</summary>
internal sealed class StepBudget(SpaceRun run)
{
    public const int MaxOperations = 10_000;

    /// <summary>The first step that was over the budget; null if none was.</summary>
    public Evidence? Excess { get; private set; }

    /// <param name="command">Null for a query.</param>
    public void Note(CommandKind? command, long operations)
    {
        if (operations > MaxOperations)
        {
            string what = $"{(command is null ? "a query" : $"a command of kind {command}")} made {operations} operations on its store";
            Excess ??= new Evidence(Symptom.Unanswered, "BoundedSteps", what, run.Events.Now.SinceBeginning);
        }
    }
}
