using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Entities;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class EntityRunTests
{
    [Fact]
    public void The_seeds_are_clean_and_meet_every_feature_of_entities()
    {
        HashSet<string> missing = new(StringComparer.Ordinal)
        {
            "TwoActivations", "Crash", "Partition", "WallJump", "Split", "Merge", "Restored", "CallRefused", "CallInDoubt", "HandlerFailed", "KeyRepeated", "KeyReused", "Deletion",
            "TimerFired", "MessageHandled", "AnswerHandled", "TransactionCommitted", "WatchResumed", "Lookup", "ListAtOneMoment",
        };
        for (ulong seed = 1; seed <= 60 && missing.Count > 0; seed++)
        {
            SimulationResult result = SpaceRun.Execute(EntitySwarm.Draw(seed)).Outcome;

            Assert.True(result.IsClean, $"seed {seed}: {result.Diagnosis} {result.Undecided}");
            missing.ExceptWith(result.Counts.FaultKinds.Where(count => count.Value > 0).Select(count => count.Key));
        }

        Assert.Empty(missing);
    }
}
