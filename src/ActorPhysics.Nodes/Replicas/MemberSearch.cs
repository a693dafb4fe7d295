using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Passes a replica's messages on. If it seeks its members in vain, the other known nodes get copies in turn: a replica that started on an empty or old disk
/// may know no node where its group still lives. A replica there answers with the proof of its removal or loss, and never with a vote.
/// </summary>
/// <param name="configuration">The replica's newest.</param>
internal sealed class MemberSearch(ITransport<LineMessage> transport, Func<IEnumerable<NodeId>> knownNodes, Func<GroupConfiguration> configuration) : ITransport<LineMessage>
{
    // More than an ordinary election takes.
    private const ulong Patience = 8;

    private ulong _requestsInARow;

    public bool IsConnected(NodeId node) => transport.IsConnected(node);

    public bool TrySend(NodeId node, LineMessage message)
    {
        if (!Gateway.SeeksMembers(message))
        {
            _requestsInARow = message is PreVoteAnswer ? _requestsInARow : 0;
        }
        else if (++_requestsInARow > Patience)
        {
            NodeId[] outsiders = [.. knownNodes().Except(configuration().Members.Select(member => member.Node))];
            if (outsiders.Length > 0)
            {
                transport.TrySend(outsiders[_requestsInARow % (ulong)outsiders.Length], message);
            }
        }

        return transport.TrySend(node, message);
    }
}
