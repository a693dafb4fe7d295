using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.Transactions;

/// <summary>
/// Brings requests of a node to the leaders of groups wherever they are: by what was found last, by hints, and by asking around. Nothing is kept that matters.
/// Lives on one loop.
/// </summary>
/// <param name="requests">The way to the nodes.</param>
/// <param name="configGroup">Knows the shard maps; <c>default</c> where there are no spaces.</param>
/// <param name="nodes">The nodes that are known, this one first.</param>
internal sealed class GroupPost(INodeRequests requests, GroupId configGroup, Func<IEnumerable<NodeId>> nodes)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<GroupId, NodeId> _leaders = [];

    // How many answers each node still owes.
    private readonly SortedDictionary<NodeId, int> _owed = [];

    /// <summary>Has the group of a transaction's part carry out a command about it; null when it could not be asked now.</summary>
    public void Ask(PartAnchor anchor, CommandKind kind, byte[] payload, Action<TransactionAnswer?> answer)
    {
        var command = new CommandView { Kind = kind, Payload = payload };
        new PartErrand(this, anchor, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command), answer).Ask(anchor.Group);
    }

    /// <summary>Asks the leader of a group.</summary>
    /// <param name="answer">Hears what a node said for the group, <see cref="ResponseOutcome.NoSuchGroup"/> if none hosts it, null if nobody leads it now.</param>
    public void AskLeader(GroupId group, RequestKind kind, byte[] operation, Action<PeerAnswer?> answer) =>
        new LeaderErrand(this, group, kind, operation, answer).AskNext();

    private sealed class LeaderErrand(GroupPost post, GroupId group, RequestKind kind, byte[] operation, Action<PeerAnswer?> answer)
    {
        private const int MostHops = 32;

        // The last leader comes first, unless it owes an answer: it may have fallen silent, and the others would know its successor.
        private readonly Queue<NodeId> _candidates =
            new(post.Nodes().OrderBy(node => (post._owed.GetValueOrDefault(node) > 0, node != post._leaders.GetValueOrDefault(group))));

        private PeerAnswer? _absence;
        private bool _isHosted;
        private int _hops;

        public void AskNext()
        {
            if (_candidates.TryDequeue(out NodeId next) && ++_hops <= MostHops)
            {
                Ask(next);
            }
            else
            {
                answer(_isHosted ? null : _absence);
            }
        }

        private void Ask(NodeId node)
        {
            post._owed[node] = post._owed.GetValueOrDefault(node) + 1;
            post.Requests.Ask(node, group, kind, operation, Patience, told => Heard(node, told));
        }

        private void Heard(NodeId node, PeerAnswer told)
        {
            post._owed[node]--;
            switch (told.Outcome)
            {
                case ResponseOutcome.NoSuchGroup:
                    _absence = told;
                    AskNext();
                    break;
                case ResponseOutcome.NotLeader when told.Leader.Node != default && told.Leader.Node != node && ++_hops <= MostHops:
                    _isHosted = true;
                    Ask(told.Leader.Node);
                    break;
                case ResponseOutcome.NotLeader or ResponseOutcome.Unknown or ResponseOutcome.Unavailable or ResponseOutcome.Overloaded:
                    _isHosted = true;
                    AskNext();
                    break;
                default:
                    post._leaders[group] = node;
                    answer(told);
                    break;
            }
        }
    }

    private INodeRequests Requests => requests;

    private IEnumerable<NodeId> Nodes() => nodes();

    /// <summary>Follows the key of a part to the group that owns it now.</summary>
    private sealed class PartErrand(GroupPost post, PartAnchor anchor, byte[] operation, Action<TransactionAnswer?> answer)
    {
        private const int MostGroups = 8;

        private int _groups;

        public void Ask(GroupId group)
        {
            if (++_groups > MostGroups)
            {
                answer(null);
                return;
            }

            post.AskLeader(group, RequestKind.Command, operation, told => Heard(group, told));
        }

        private void Heard(GroupId group, PeerAnswer? told)
        {
            switch (told?.Outcome)
            {
                case ResponseOutcome.Ok when TransactionAnswer.TryDecode(told.Result.Span, out TransactionAnswer? known):
                    answer(known);
                    break;
                case ResponseOutcome.WrongShard when WrongShard.TryDecode(told.Result.Span, out WrongShard? elsewhere) && elsewhere.Given is { } given && given.To != group:
                    Ask(given.To);
                    break;
                case null or ResponseOutcome.WrongShard or ResponseOutcome.NoSuchGroup when anchor.Space.Length > 0:
                    // Also of a group that nobody leads: it may be gone, but for a replica that has not heard of it.
                    ReadMap(group, isGone: told is not null);
                    break;
                default:
                    answer(null);
                    break;
            }
        }

        /// <param name="refuser">Does not have the key.</param>
        /// <param name="isGone">Whether it said so itself, or no node hosts it. Who only has no leader now may still have something to tell.</param>
        private void ReadMap(GroupId refuser, bool isGone)
        {
            var read = new ReadOperation { Query = ConfigCodec.Encode(new AskSpace(anchor.Space, default)), Level = ConsistencyLevel.StrongRead };
            post.AskLeader(post.ConfigGroup, RequestKind.Read, ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(read), told =>
            {
                SpaceAnswer? space = told is { IsDone: true } && ConfigCodec.TryRead(told.Result.Span, out ConfigAnswer? known, out _) ? known as SpaceAnswer : null;
                if (isGone && space is { Summary: null })
                {
                    // Its groups went when all that they had to tell was told (CommandKind.Close): of a transaction that is open elsewhere nothing was decided there.
                    answer(new TransactionAnswer(PartState.Forgotten, default));
                }
                else if (space?.Map?.Find(anchor.Key).Group is { } owner && owner != refuser)
                {
                    Ask(owner);
                }
                else
                {
                    answer(null);
                }
            });
        }
    }

    private GroupId ConfigGroup => configGroup;
}
