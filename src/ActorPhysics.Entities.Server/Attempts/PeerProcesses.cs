using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>What other nodes have last said of their processes. They are asked only while somebody wants to know. Used on the loop.</summary>
internal sealed class PeerProcesses(NodeCore node)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Freshness = TimeSpan.FromMilliseconds(200);

    private readonly Dictionary<NodeId, (MonotonicTime AskedAt, NodeActivity Answer)> _known = [];
    private readonly HashSet<NodeId> _asked = [];

    /// <param name="since">A time by which the incarnation had started. An earlier answer might come from its predecessor.</param>
    public bool HasRestarted(NodeId peer, ulong incarnation, MonotonicTime since)
    {
        ulong current = peer == node.Id ? node.Local.Run.Value : Read(peer, since)?.Incarnation ?? 0;
        return current != 0 && current != incarnation;
    }

    /// <summary>The last answer to a question from a time on. It is null while there is none, and empty if the node is out of reach.</summary>
    public NodeActivity? Read(NodeId peer, MonotonicTime since)
    {
        MonotonicTime now = node.Loop.Now;
        bool isKnown = _known.TryGetValue(peer, out (MonotonicTime AskedAt, NodeActivity Answer) last) && last.AskedAt >= since;
        if ((!isKnown || now.Since(last.AskedAt) >= Freshness) && _asked.Add(peer))
        {
            node.Requests.Ask(peer, default, RequestKind.EntityActivity, [], Timeout, OnAnswer, isCounted: false);
        }

        return isKnown ? last.Answer : null;

        void OnAnswer(PeerAnswer answer)
        {
            _asked.Remove(peer);
            _known[peer] = (now, answer.IsDone ? NodeActivity.Parser.ParseFrom(answer.Result.Span) : new NodeActivity());
        }
    }
}
