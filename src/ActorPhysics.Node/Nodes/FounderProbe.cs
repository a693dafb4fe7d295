using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>
/// Checks, before a space is created, that each of its groups will have a quorum wherever it is placed. The config group notes a dead node only after some
/// seconds, and cannot take a founding back: see docs/design/space-runtime.md. Used on the loop.
/// </summary>
internal sealed class FounderProbe
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private readonly SortedSet<NodeId> _unheard;
    private readonly int _tolerated;

    private FounderProbe(SortedSet<NodeId> candidates, int tolerated) => (_unheard, _tolerated) = (candidates, tolerated);

    /// <summary>Null if the command would found nothing.</summary>
    public static FounderProbe? For(SpaceSettings space, ConfigState state)
    {
        SortedSet<NodeId> candidates = [.. state.Nodes.Values.Where(node => node.TakesReplicas).Select(node => node.Node)];
        bool isNew = SpaceDescription.TryCreate(space, out _) is not null && !state.Spaces.ContainsKey(space.Name) && state.FindCausal(space.Name) is null;
        return isNew && candidates.Count >= space.Replicas + space.Witnesses ? new FounderProbe(candidates, FoundingSeats.DeadTolerated(space)) : null;
    }

    /// <param name="group">Any group, which keeps the nodes' answers short.</param>
    /// <param name="answer">Called once, later: with null as soon as enough nodes have answered, or else with the reason to wait.</param>
    public void Ask(INodeRequests requests, GroupId group, Action<string?> answer)
    {
        int open = _unheard.Count;
        foreach (NodeId node in _unheard.ToArray())
        {
            requests.Ask(node, group, RequestKind.Status, default, RequestTimeout, reply =>
            {
                open--;

                // A node of an earlier release may refuse the request, which shows just as well that it runs.
                bool runs = reply.Outcome is not (ResponseOutcome.Unavailable or ResponseOutcome.Unknown or ResponseOutcome.Overloaded);
                if (runs && _unheard.Remove(node) && _unheard.Count == _tolerated)
                {
                    answer(null);
                }
                else if (open == 0 && _unheard.Count > _tolerated)
                {
                    answer($"{SpaceRules.AwaitsNodes}: {string.Join(", ", _unheard)}");
                }
            });
        }
    }
}
