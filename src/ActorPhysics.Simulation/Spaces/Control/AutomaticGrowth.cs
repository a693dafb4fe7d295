using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>A cluster that begins with one copy of its config group and of its space. Both must reach three voters without an operator.</summary>
internal sealed class AutomaticGrowth(SpaceRun run, ConfigDriver driver) : IWorldPart
{
    // The config book counts the changes.
    public IEnumerable<KeyValuePair<string, int>> Counts => [];

    public (Symptom Symptom, string What)? Unfinished
    {
        get
        {
            GroupConfiguration own = run.Find(SpaceRun.ConfigGroup)!.Observatory.Book.NewestOnTrunk.Configuration;
            GroupConfiguration? small = (driver.Map?.Shards ?? []).Select(shard => driver.State.Groups[shard.Group].Configuration).Prepend(own)
                .FirstOrDefault(group => group.Stage != MembershipStage.Settled || VotersOf(group) < Growth.Copies);
            return small is null ? null : (Symptom.ChangeUnfinished, $"{small.Group} has grown to {VotersOf(small)} of {Growth.Copies} voters");
        }
    }

    public NodeOptions Configure(NodeOptions options)
    {
        string name = run.SpaceSettings.Name;
        ConfigPolicy policy = options.ConfigPolicy!;
        return options with
        {
            ConfigPolicy = policy with
            {
                Spaces = [.. policy.Spaces.Select(space => space.Name == name ? space with { Replicas = 1 } : space)],
                GrowingSpaces = [name],
            },
        };
    }

    public void Start()
    {
    }

    private static int VotersOf(GroupConfiguration group) => group.Members.Count(member => member.Role == MemberRole.Voter);
}
