using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// Asks the nodes whether they run, before a new space or a split founds groups on them. The config group notes a dead node only after some
/// seconds, and cannot take a founding back: see docs/design/space-runtime.md. Used on the loop.
/// </summary>
internal sealed class FounderProbe
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private readonly SortedSet<NodeId> _unheard;
    private readonly int _tolerated;
    private readonly bool _isSplit;

    private FounderProbe(IEnumerable<NodeRecord> founders, int tolerated, bool isSplit)
    {
        _unheard = [.. founders.Select(node => node.Node)];
        _tolerated = tolerated;
        _isSplit = isSplit;
    }

    /// <summary>Null if the command need not wait for any node.</summary>
    public static FounderProbe? For(ConfigCommand command, ConfigState state)
    {
        NodeRecord[] candidates = [.. state.Nodes.Values.Where(node => node.TakesReplicas)];
        return command switch
        {
            CreateSpace create => ForSpace(create.Settings, state, candidates),
            SplitShard split => ForSplit(HandoffRules.FoundersOf(state, split), candidates),
            _ => null,
        };
    }

    /// <param name="group">Any group, which keeps the nodes' answers short.</param>
    /// <param name="answer">Called once, later: with null as soon as enough nodes have answered, or else with the reason to wait.</param>
    public void Ask(NodeCore asker, GroupId group, Action<string?> answer)
    {
        int open = _unheard.Count;
        foreach (NodeId node in _unheard.ToArray())
        {
            asker.Requests.Ask(node, group, RequestKind.Status, default, RequestTimeout, reply =>
            {
                open--;

                // A node of an earlier release may refuse the request, which shows just as well that it runs.
                bool runs = reply.Outcome is not (ResponseOutcome.Unavailable or ResponseOutcome.Unknown or ResponseOutcome.Overloaded);
                if (!runs && _isSplit)
                {
                    // Unless it reports soon, it is noted as absent, and the next attempt chooses another node.
                    asker.Control?.Doubt(node);
                }

                if (runs && _unheard.Remove(node) && _unheard.Count == _tolerated)
                {
                    answer(null);
                }
                else if (open == 0 && _unheard.Count > _tolerated)
                {
                    answer($"{(_isSplit ? HandoffRules.AwaitsNodes : SpaceRules.AwaitsNodes)}: {string.Join(", ", _unheard)}");
                }
            });
        }
    }

    /// <summary>Each group of a new space must have a quorum, wherever it is placed.</summary>
    private static FounderProbe? ForSpace(SpaceSettings space, ConfigState state, NodeRecord[] candidates)
    {
        bool exists = state.Spaces.ContainsKey(space.Name) || state.FindCausal(space.Name) is not null;
        bool isRefused = SpaceDescription.TryCreate(space, out _) is null || candidates.Length < space.Replicas + space.Witnesses;
        return exists || isRefused ? null : new FounderProbe(candidates, FoundingSeats.DeadTolerated(space), isSplit: false);
    }

    /// <summary>A split waits for all its founders, but only if another node could take the place of a dead one.</summary>
    private static FounderProbe? ForSplit(ImmutableArray<NodeRecord> founders, NodeRecord[] candidates) =>
        !founders.IsEmpty && candidates.Length > founders.Length ? new FounderProbe(founders, tolerated: 0, isSplit: true) : null;
}
