using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Runs;

/// <summary>Lets the first node differ from the log's result digests. Its state stays right, so every monitor holds while it halts and takes the leader's.</summary>
internal sealed class DifferingBuild(SimulationPlan plan, Func<bool> isMended)
{
    private const ulong Purpose = 33;

    private readonly SeededRandom _random = SeededRandom.For(plan.Seed, Purpose);

    public ResultCheckSettings SettingsOf(SimulatedNode node) => new(Halts: true, plan.Options.HeartbeatInterval * 2)
    {
        Compare = (own, logged) => own.DifferenceFrom(logged) ?? (Differs(node) ? "results" : null),
    };

    /// <summary>Without two others that can lead, only an operator could end the halt.</summary>
    private bool Differs(SimulatedNode node)
    {
        GroupConfiguration configuration = node.Actor!.Configurations.Newest;
        return node.Index == 0 && !isMended() && configuration.Members.Count(member => configuration.MayLead(member.Replica)) >= 3
            && _random.Below(100) < plan.DifferencesPercent;
    }
}
