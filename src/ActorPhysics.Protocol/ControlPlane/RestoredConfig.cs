using System.Collections.Immutable;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Turns the config group's state in a backup into that of the restored cluster (docs/design/backup.md).</summary>
internal static class RestoredConfig
{
    private const ulong GroupIdsPerGeneration = 1000;

    /// <summary>The groups that a backup needs. While no space is being deleted, retiring groups own nothing.</summary>
    public static IEnumerable<GroupRecord> GroupsToKeep(ConfigState state) => state.Groups.Values.Where(group => group.Stage != GroupStage.Retiring);

    /// <summary>A restore raises a group's config epoch to its generation, a time in milliseconds. No changes of members get that far.</summary>
    public static bool IsFromBackup(GroupRecord group) => group.Configuration.Epoch.Value > uint.MaxValue;

    /// <summary>
    /// Whether the others can elect a leader, but cannot commit a replacement of the missing members. Those then keep their ids. That is safe while
    /// all members are founders, because each knows everyone who could show it a loss.
    /// </summary>
    public static bool NeedsLateFounders(GroupCharter charter, GroupConfiguration configuration, IEnumerable<ReplicaId> missing)
    {
        QuorumSystem quorums = configuration.Quorums;
        MemberSet others = quorums.SetOf([.. quorums.Members.Except(missing)]);
        return quorums.IsElectionQuorum(others) && !quorums.IsCommitQuorum(others)
            && configuration.Members.All(member => charter.Founding.Find(member.Replica) is not null);
    }

    /// <summary>The names of the spaces of all kinds.</summary>
    public static IEnumerable<string> SpacesOf(ConfigState state) => state.Spaces.Keys.Concat(state.CausalSpaces.Values.Where(space => !space.IsDeleted).Select(space => space.Name));

    /// <summary>The state as if these spaces had been deleted.</summary>
    public static ConfigState Without(ConfigState state, ImmutableArray<string> spaces)
    {
        foreach (string name in spaces)
        {
            if (state.Spaces.TryGetValue(name, out SpaceRecord? space))
            {
                state = state.HandoffIn(space.Space) is { } handoff ? state.Without(handoff.Id) : state;
                state = state.Groups.Values.Where(group => group.Charter.Keys!.Space == space.Space).Aggregate(state.Without(space), (rest, group) => rest.Without(group.Group));
            }
            else
            {
                (state, _) = SpaceRules.Delete(state, new DeleteSpace(name));
            }
        }

        return state;
    }

    /// <summary>Gives these spaces the one quorum rule that fits any number of nodes.</summary>
    public static ConfigState WithMajorities(ConfigState state, ImmutableArray<string> spaces) => state.Spaces.Values.Where(space => spaces.Contains(space.Description.Name))
        .Aggregate(state, (next, space) => next.With(space with { Description = SpaceDescription.TryCreate(space.Description.Settings with { Quorums = MajorityShape.Instance }, out _)! }));

    /// <summary>Groups that the restored cluster founds have higher ids than this.</summary>
    public static GroupId LastGroupBefore(ConfigEpoch generation) => new(generation.Value * GroupIdsPerGeneration);

    /// <summary>The first configuration of a restored group.</summary>
    public static GroupConfiguration InGeneration(GroupConfiguration founding, ConfigEpoch generation) =>
        GroupConfiguration.Create(founding.Group, founding.Incarnation, generation, founding.Members, founding.Quorums, founding.FailureModel);

    /// <summary>
    /// Spreads the groups over new nodes, which register themselves when they start. Null, with a reason, when a space's quorums do not fit on them.
    /// </summary>
    public static ConfigState? TryPlace(ConfigState state, ImmutableArray<NodeId> nodes, ConfigEpoch generation, out string? refusal)
    {
        var seats = new FoundingSeats(nodes.Aggregate(
            ConfigState.Empty, (known, node) => known.With(new NodeRecord(node, "", "", new ZoneName(""), Weight: 1, Draining: false, AbsentSince: null))));
        var place = new CommandPlace(new Coordinate(default, generation, default, default), default);
        ImmutableArray<GroupRecord>.Builder groups = ImmutableArray.CreateBuilder<GroupRecord>();
        foreach (GroupRecord group in GroupsToKeep(state))
        {
            SpaceDescription space = state.Find(group.Charter.Keys!.Space)!.Description;
            int members = space.Settings.Replicas + space.Settings.Witnesses;
            ImmutableArray<NodeRecord> chosen = seats.Take(Math.Min(members, nodes.Length));
            if (FoundingSeats.CharterFor(space, default, group.Group, chosen, group.Charter.Keys, place, out refusal) is not { Founding: var founding })
            {
                refusal = $"The space '{space.Name}' needs {members} nodes: {refusal?.TrimEnd('.')}. "
                    + $"Start over on empty storage with more nodes, or with 'actorphysics restore --majority {space.Name}'.";
                return null;
            }

            groups.Add(new GroupRecord(group.Charter with { Founding = founding }, group.Stage, InGeneration(founding, generation), Move: null));
        }

        ImmutableArray<CausalSpaceRecord> causal = [.. state.CausalSpaces.Values.Where(space => !space.IsDeleted).Select(space => space with
        {
            Members = [.. seats.Take(Math.Min(space.Members.Length - space.Leaving.Length, nodes.Length)).Select(node => node.Node).Order()],
            Leaving = [],
            IsRestored = true,
        })];
        return ConfigState.TryRestore(state.Parts with { Nodes = [], Assignments = [], CausalSpaces = causal, Groups = groups.ToImmutable(), LastGroup = LastGroupBefore(generation) }, out refusal);
    }
}
