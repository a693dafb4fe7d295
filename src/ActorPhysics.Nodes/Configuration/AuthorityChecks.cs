using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>Checks that <c>authority</c> and <c>min-in-sync</c> fit the other settings of a group or space.</summary>
internal static class AuthorityChecks
{
    private const string Root = NodeOptions.SectionName;

    public static void Run(NodeOptions options, SettingFindings findings)
    {
        foreach ((int index, GroupSettings group) in options.Groups.Index())
        {
            string key = $"{Root}.groups[{index}]";
            bool IsOwn(string name) => !findings.IsInherited($"{key}.{name}", $"{Root}.group-defaults.{name}");

            Report(findings, key, group.IsAssigned() ? ConflictOf(options, group)
                : group.Authority == GroupAuthority.Assigned && IsOwn("authority") ? "the config group assigns primaries, so it must be elected itself"
                : IsOwn("min-in-sync") ? Conflict(GroupAuthority.Elected, group.MinInSync, hasQuorum: false)
                : null);
        }

        foreach ((int index, SpaceSetting space) in options.Spaces.Index())
        {
            string key = $"{Root}.spaces[{index}]";
            bool IsOwn(string name) => !findings.IsInherited($"{key}.{name}", $"{Root}.space-defaults.{name}");

            Report(findings, key, space is { Mode: SpaceMode.Causal, Authority: GroupAuthority.Assigned } && IsOwn("authority")
                ? "a causal space has no primary"
                : Conflict(space.Authority, IsOwn("min-in-sync") ? space.MinInSync : 1, space.Quorum.Kind != SpaceQuorumKind.Majority));
        }
    }

    private static string? ConflictOf(NodeOptions options, GroupSettings group) =>
        !options.Config.IsOn ? "authority = assigned needs a config group to assign the primary: set config.group"
        : group.FailureModel != GroupFailureModel.CrashRecovery ? "authority = assigned needs failure-model = crash-recovery"
        : group.MinInSync > options.MembersOf(group).Length ? $"min-in-sync is {group.MinInSync}, and the group has {options.MembersOf(group).Length} member(s)"
        : Conflict(group.Authority, group.MinInSync, group.Quorum.Kind != QuorumKind.Majority);

    private static string? Conflict(GroupAuthority authority, int minInSync, bool hasQuorum) => authority switch
    {
        GroupAuthority.Assigned when hasQuorum => "authority = assigned takes no quorum settings: a commit needs the whole in-sync set",
        GroupAuthority.Elected when minInSync > 1 => "min-in-sync needs authority = assigned",
        _ => null,
    };

    private static void Report(SettingFindings findings, string key, string? conflict)
    {
        if (conflict is not null)
        {
            findings.Conflict(DesignPoint.Authority.Refusal(conflict), $"{key}.authority", $"{key}.min-in-sync");
        }
    }
}
