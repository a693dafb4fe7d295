using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>
/// An operator who sets the space's number of replicas again and again under faults, and afterwards restores the first one. Every shard must then
/// reach it.
/// </summary>
internal sealed class ReplicaCounts(SpaceRun run, ConfigDriver driver, SeededRandom random) : IWorldPart
{
    private const int MostReplicas = 5;

    // An order for another number may still be on its way, and commit long after the faults.
    private bool _isAsking;

    // The config book counts the changes.
    public IEnumerable<KeyValuePair<string, int>> Counts => [];

    public (Symptom Symptom, string What)? Unfinished
    {
        get
        {
            if ((_isAsking && !driver.IsOperatorIdle) || Space is not { } space || space.Description.Settings.Replicas != run.Plan.Replicas)
            {
                return (Symptom.NoCommits, $"the space is not back at {run.Plan.Replicas} replicas");
            }

            GroupRecord? other = space.Map.Shards.Select(shard => driver.State.Groups[shard.Group])
                .FirstOrDefault(group => group.Move is not null || VotersOf(group) != run.Plan.Replicas);
            return other is null ? null : (Symptom.NoCommits, $"{other.Group} has {VotersOf(other)} of {run.Plan.Replicas} voters");
        }
    }

    private SpaceRecord? Space => driver.State.Spaces.GetValueOrDefault(run.SpaceSettings.Name);

    // Fewer copies would not outlive a lost disk.
    private int FewestReplicas => run.Plan.Replacements.IsEmpty ? 1 : run.Plan.Replicas;

    public void Start() => run.After(random.Between(TimeSpan.FromMilliseconds(300), TimeSpan.FromSeconds(1.5)), Ask);

    private static int VotersOf(GroupRecord group) => group.Configuration.Members.Count(member => member.Role == MemberRole.Voter);

    private void Ask()
    {
        bool isUnderFaults = run.Events.Now < default(WorldTime) + run.Plan.World.FaultPhase;
        int wanted = isUnderFaults ? FewestReplicas + random.Below(MostReplicas - FewestReplicas + 1) : run.Plan.Replicas;
        _isAsking &= !driver.IsOperatorIdle;
        if (Space is { } space && space.Description.Settings.Replicas != wanted)
        {
            _isAsking |= driver.IsOperatorIdle && wanted != run.Plan.Replicas;
            driver.AskIfIdle(new SetReplicas(space.Description.Name, wanted));
        }

        Start();
    }
}
