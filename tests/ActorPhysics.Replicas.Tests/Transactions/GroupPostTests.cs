using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Transactions;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Transactions;

public sealed class GroupPostTests
{
    private readonly Requests _requests = new();
    private readonly GroupPost _post;

    /// <summary>Node 2 has answered as the leader.</summary>
    public GroupPostTests()
    {
        _post = new GroupPost(_requests, default, () => [new NodeId(1), new NodeId(2), new NodeId(3)]);
        Assert.Equal(1UL, Ask());
        Assert.Equal(2UL, Answer(ResponseOutcome.NotLeader));
        Answer(ResponseOutcome.Ok);
    }

    [Fact]
    public void The_last_leader_is_asked_first_while_it_answers()
    {
        Assert.Equal(2UL, Ask());
        Answer(ResponseOutcome.Ok);

        Assert.Equal(2UL, Ask());
    }

    [Fact]
    public void A_node_that_still_owes_an_answer_is_asked_last()
    {
        Assert.Equal(2UL, Ask());

        Assert.Equal([1UL, 3UL, 2UL], [Ask(), Answer(ResponseOutcome.NotLeader), Answer(ResponseOutcome.NotLeader)]);
    }

    /// <summary>Returns the node that is asked.</summary>
    private ulong Ask()
    {
        _post.AskLeader(new GroupId(1), RequestKind.Read, [], _ => { });
        return _requests.Last.Node.Value;
    }

    /// <summary>Answers the last request, and returns the node that has been asked last by then.</summary>
    private ulong Answer(ResponseOutcome outcome)
    {
        _requests.Last.Answer(new PeerAnswer(outcome, default, ""));
        return _requests.Last.Node.Value;
    }

    private sealed class Requests : INodeRequests
    {
        public (NodeId Node, Action<PeerAnswer> Answer) Last { get; private set; }

        public void Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer) => Last = (node, answer);
    }
}
