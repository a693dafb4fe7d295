using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Creates causal spaces and changes their members. Absence alone removes nobody: a member that is cut off may be taking writes.</summary>
internal static class CausalSpaceRules
{
    public static (ConfigState, ConfigResult) Create(ConfigState state, SpaceSettings settings)
    {
        if (state.FindCausal(settings.Name) is { } known)
        {
            bool isSame = settings == SpaceSettings.Causal(known.Name, known.Replicas);
            return (state, isSame ? ConfigResult.Unchanged : ConfigResult.Refused($"there is a space '{known.Name}' already, with other settings"));
        }

        var seats = new FoundingSeats(state);
        if (seats.Available < settings.Replicas)
        {
            return (state, ConfigResult.Refused($"'{settings.Name}' needs {settings.Replicas} nodes, and {seats.Available} take replicas"));
        }

        var id = new SpaceId(state.LastSpace.Value + 1);
        var space = new CausalSpaceRecord(id, settings.Name, settings.Replicas, 0, [.. seats.Take(settings.Replicas).Select(node => node.Node).Order()], []);
        return (state.WithNextVersion(space), ConfigResult.Began(id.Value));
    }

    public static (ConfigState, ConfigResult) Change(ConfigState state, ChangeCausalMember command)
    {
        if (state.FindCausal(command.Space) is not { } space)
        {
            return (state, ConfigResult.Refused($"there is no causal space '{command.Space}'"));
        }

        NodeId node = command.Node;
        bool isMember = space.Members.Contains(node);
        return command.Change switch
        {
            _ when command.IfVersion != 0 && command.IfVersion != space.Version => Refuse("the members have changed meanwhile"),
            _ when !isMember && !state.Nodes.ContainsKey(node) => Refuse($"{node} is not registered"),
            CausalMemberChange.Add when space.IsServedBy(node) => (state, ConfigResult.Unchanged),
            CausalMemberChange.Add when state.Nodes.GetValueOrDefault(node) is { Draining: true } => Refuse($"{node} is being drained"),
            CausalMemberChange.Add when !isMember && space.Members.Length == MemberSet.Capacity => Refuse($"a space has at most {MemberSet.Capacity} members"),
            CausalMemberChange.Add => Done(space with { Members = [.. space.Members.Union([node]).Order()], Leaving = space.Leaving.Remove(node) }),
            _ when !isMember => (state, ConfigResult.Unchanged),
            _ when !space.Members.Any(other => other != node && space.IsServedBy(other)) => Refuse($"{node} is the last member of '{space.Name}'"),
            CausalMemberChange.Leave when space.Leaving.Contains(node) => (state, ConfigResult.Unchanged),
            CausalMemberChange.Leave => Done(space with { Leaving = space.Leaving.Add(node) }),
            _ => Done(space with { Members = space.Members.Remove(node), Leaving = space.Leaving.Remove(node) }),
        };

        (ConfigState, ConfigResult) Refuse(string reason) => (state, ConfigResult.Refused(reason));

        (ConfigState, ConfigResult) Done(CausalSpaceRecord changed) => (state.WithNextVersion(changed), ConfigResult.Done);
    }

    public static bool CanReplaceDraining(ConfigState state) => ReplaceDraining((state, ConfigResult.Unchanged)) is var (next, _) && !ReferenceEquals(next, state);

    /// <summary>Replaces the members on draining nodes, as far as other nodes are free. A node in the same zone comes first.</summary>
    public static (ConfigState, ConfigResult) ReplaceDraining((ConfigState State, ConfigResult Result) decided)
    {
        ConfigState state = decided.State;
        foreach (NodeRecord draining in decided.State.Nodes.Values.Where(node => node.Draining))
        {
            foreach (CausalSpaceRecord space in state.CausalSpaces.Values.Where(space => space.IsServedBy(draining.Node) && space.Members.Length < MemberSet.Capacity))
            {
                if (state.Nodes.Values.Where(node => node.TakesReplicas && !space.Members.Contains(node.Node)).MinBy(node => node.Zone != draining.Zone) is { } free)
                {
                    state = state.WithNextVersion(space with { Members = space.Members.Add(free.Node).Sort(), Leaving = space.Leaving.Add(draining.Node) });
                }
            }
        }

        return (state, decided.Result);
    }
}
