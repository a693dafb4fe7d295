using System.Runtime.CompilerServices;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Node 1 asks node 3, and node 2 is the neighbour of both. The time is simulated.</summary>
public sealed class DetourTests : IDisposable
{
    private const string Begun = "does not answer over its link";
    private const string Ended = "answers over its link again";

    private static readonly byte[] Status = ProtoEncoding.ToArray<StatusOperation.Encoder, StatusOperation>(new StatusOperation(WithStateHash: false));
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly NodeId Neighbour = new(2);
    private static readonly NodeId Target = new(3);

    private readonly SteppedNodes _nodes = new();

    private NodeId Via => _nodes[1].Requests.Detours.ViaOf(Target);

    [Theory]
    [InlineData(false, ResponseOutcome.Unknown)]
    [InlineData(true, ResponseOutcome.Unavailable)]
    public void Requests_go_around_a_broken_link_until_it_is_back(bool isClosed, ResponseOutcome first)
    {
        (_nodes.Holds, _nodes.IsClosed) = (IsDirect, (from, to) => isClosed && IsDirect(from, to));

        Assert.Equal(first, Ask(Second).Value?.Outcome);
        AssertAnsweredByTarget(Ask(Moment).Value);
        _nodes.Run(Second * 5);
        AssertAnsweredByTarget(Ask(Moment).Value);
        Assert.Equal((Neighbour, 1, 0), (Via, _nodes.Log.Count(Begun), _nodes.Log.Count(Ended)));

        _nodes.Holds = _nodes.IsClosed = (_, _) => false;
        _nodes.Run(Second);
        AssertAnsweredByTarget(Ask(Moment).Value);

        Assert.Equal((default, 1, 1), (Via, _nodes.Log.Count(Begun), _nodes.Log.Count(Ended)));
    }

    [Fact]
    public void A_detour_ends_when_the_peer_no_longer_answers_through_it()
    {
        _nodes.Holds = IsDirect;
        Ask(Second * 2);
        Assert.Equal(Neighbour, Via);

        _nodes.Holds = (_, to) => to == 3;
        _nodes.Run(Second);
        Ask(Second);

        Assert.Equal(default, Via);
    }

    [Fact]
    public void A_paused_peer_keeps_its_open_requests_also_if_it_answers_its_neighbour_first()
    {
        // Each length of the pause ends it at another step of a probe.
        for (TimeSpan pause = Second; pause < Second * 2; pause += Moment * 5)
        {
            _nodes.Holds = (_, to) => to == 3;
            StrongBox<PeerAnswer> open = Ask(pause);
            _nodes.Holds = IsDirect;
            _nodes.Run(Moment * 2);
            _nodes.Holds = (_, _) => false;
            _nodes.Run(Second);

            AssertAnsweredByTarget(open.Value);
        }

        Assert.Empty(_nodes.Log.Lines);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_node_of_an_older_release_gives_no_detour_and_nothing_is_logged(int older)
    {
        (_nodes.Holds, _nodes.Older) = (IsDirect, older);

        StrongBox<PeerAnswer> open = Ask(Second * 5);

        Assert.Equal(default, Via);
        _nodes.Holds = (_, _) => false;
        _nodes.Run(Moment);
        AssertAnsweredByTarget(open.Value);
        Assert.Empty(_nodes.Log.Lines);
    }

    [Theory]
    [InlineData(1, RequestKind.Status, null)]
    [InlineData(2, RequestKind.Status, "only for the node that made it")]
    [InlineData(9, RequestKind.Status, "unknown node")]
    [InlineData(1, RequestKind.Relay, "cannot be relayed")]
    [InlineData(1, RequestKind.Byzantine, "cannot be relayed")]
    public void Only_a_nodes_own_request_is_relayed_and_only_once(ulong origin, RequestKind kind, string? refusal)
    {
        byte[] operation = kind == RequestKind.Relay ? Relay(origin, []) : Status;
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { Kind = kind, Operation = operation });
        PeerAnswer? answer = null;

        _nodes[1].Requests.Ask(Neighbour, default, RequestKind.Relay, Relay(origin, request), Patience, told => answer = told);
        _nodes.Run(Moment);

        if (refusal is null)
        {
            AssertAnsweredByTarget(answer);
        }
        else
        {
            Assert.Equal(ResponseOutcome.BadRequest, answer?.Outcome);
            Assert.Contains(refusal, answer!.Detail, StringComparison.Ordinal);
        }
    }

    public void Dispose() => _nodes.Dispose();

    private static bool IsDirect(int from, int to) => (from, to) is (1, 3) or (3, 1);

    private static byte[] Relay(ulong origin, byte[] request) =>
        ProtoEncoding.ToArray<RelayOperation.Encoder, RelayOperation>(new RelayOperation { Origin = new NodeId(origin), Target = Target, Request = request });

    private static void AssertAnsweredByTarget(PeerAnswer? answer)
    {
        Assert.True(answer?.IsDone, answer?.Detail);
        Assert.True(NodeStatus.TryRead(answer!.Result.Span, out NodeStatus? status));
        Assert.Equal(Target, status.Node);
    }

    /// <summary>Asks, and lets time pass. The box is empty until the answer has come.</summary>
    private StrongBox<PeerAnswer> Ask(TimeSpan wait)
    {
        var answer = new StrongBox<PeerAnswer>();
        _nodes[1].Requests.Ask(Target, default, RequestKind.Status, Status, Patience, told => answer.Value = told);
        _nodes.Run(wait);
        return answer;
    }
}
