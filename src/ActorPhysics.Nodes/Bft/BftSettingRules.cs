using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Bft;

/// <summary>The settings that do not go with the Byzantine failure model, and those that it needs.</summary>
internal static class BftSettingRules
{
    public static void Check(NodeOptions options, SettingFindings findings)
    {
        const string Root = NodeOptions.SectionName;
        foreach ((int index, GroupSettings group) in options.Groups.Index().Where(each => each.Item.IsByzantine))
        {
            foreach ((string key, string? problem) in ProblemsOf(options, group).Where(rule => rule.Problem is not null))
            {
                findings.Conflict(DesignPoint.FailureModel.Refusal(problem!), $"{Root}.groups[{index}].{key}", $"{Root}.groups[{index}].failure-model", $"{Root}.group-defaults");
            }
        }

        foreach ((int index, _) in options.Spaces.Index().Where(each => each.Item.FailureModel == GroupFailureModel.Byzantine))
        {
            findings.Conflict(DesignPoint.FailureModel.Refusal(BftRefusals.Space), $"{Root}.spaces[{index}].failure-model", $"{Root}.space-defaults");
        }
    }

    private static (string Key, string? Problem)[] ProblemsOf(NodeOptions options, GroupSettings group) =>
    [
        ("members", GroupKeys.ObjectionToSize(options.MembersOf(group).Length)),
        ("failure-model", group.Id == options.Config.Group ? "the config group cannot be Byzantine: nodes obey its leader, a single node" : null),
        ("failure-model", options.Journal.Kind == JournalKind.Memory ? "a Byzantine group's votes must survive the process; journal.kind is memory" : null),
        ("quorum.kind", group.Quorum.Kind != QuorumKind.Majority ? "the quorums of a Byzantine group are 2f+1 of 3f+1 members: leave quorum out" : null),
        ("authority", group.IsAssigned() ? "a Byzantine group cannot have its leader assigned: that would trust the crash-tolerant config group" : null),
        ("storage", group.Storage == StateStorage.Disk ? "a Byzantine group needs storage = memory: members must sign equal snapshots, and the files of a store on disk differ" : null),
        ("public-keys", group.PublicKeys is null ? "a Byzantine group needs public-keys; 'actorphysics keys init' makes them" : null),
        ("signing-key", group.SigningKey is null && options.MembersOf(group).Contains(options.Node.Id) ? "a member of a Byzantine group needs its signing-key" : null),
    ];
}
