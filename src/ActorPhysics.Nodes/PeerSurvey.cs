using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes;

/// <summary>Asks other nodes for their status. Used on the loop.</summary>
internal static class PeerSurvey
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <param name="group">One group, or <c>default</c> for all.</param>
    /// <param name="then">Called once, with the answers of those who gave one. Without peers it is called at once.</param>
    public static void Ask(NodeCore node, IReadOnlyCollection<NodeId> peers, GroupId group, Action<IReadOnlyList<NodeStatus>> then)
    {
        List<NodeStatus> answers = [];
        int unanswered = peers.Count;
        if (unanswered == 0)
        {
            then(answers);
        }

        foreach (NodeId peer in peers)
        {
            node.Requests.Ask(peer, group, RequestKind.Status, default, RequestTimeout, reply =>
            {
                if (reply.IsDone && NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status) && status.Node == peer)
                {
                    answers.Add(status);
                }

                if (--unanswered == 0)
                {
                    then(answers);
                }
            });
        }
    }
}
