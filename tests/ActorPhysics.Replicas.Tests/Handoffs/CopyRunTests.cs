using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Handoffs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Replicas.Tests.Runtime;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Replicas.Tests.Handoffs;

/// <summary>How large a page the courier asks for, after the pages that it has got.</summary>
public sealed class CopyRunTests
{
    private const int StepRows = 100;

    private readonly ManualLoop _loop = new();
    private readonly OpenRequests _requests = new();

    public CopyRunTests()
    {
        var giver = new HandoffParty(new GroupId(70), new GroupIncarnation(3));
        var terms = new TakeIn(new HandoffId(5), new SpaceId(1), KeyRange.All, giver, new ShardMapVersion(2), Seal: default, OffsetBytes: 0);
        var bounds = new CourierBounds(PieceBytes: 1000, BytesPerSecond: 1 << 30, MostCarried: 1);
        new HandoffCourier(_loop, _requests, new NodeId(9), bounds, _ => null).CopyAhead(new GroupId(77), terms, [new NodeId(1)]);
    }

    [Fact]
    public void Pages_grow_while_changes_are_left_and_shrink_afterwards()
    {
        Assert.Equal(8000, BytesWantedAfter(changes: 1, changesLeft: 1));
        Assert.Equal(6000, BytesWantedAfter(changes: 1));
        Assert.Equal(4500, BytesWantedAfter(changes: 1));
        Assert.Equal(4000, BytesWantedAfter(changes: 1));
    }

    [Fact]
    public void Pages_grow_while_changes_crowd_out_the_walk_although_none_is_left()
    {
        Assert.Equal(4000, BytesWantedAfter(changes: StepRows));
        Assert.Equal(8000, BytesWantedAfter(changes: StepRows + 1));
        Assert.Equal(16_000, BytesWantedAfter(changes: StepRows + 1));
    }

    [Fact]
    public void The_changes_that_a_new_copy_skips_do_not_count() => Assert.Equal(4000, BytesWantedAfter(changes: 10 * StepRows, beginsCopy: true));

    private int BytesWantedAfter(int changes, int changesLeft = 0, bool beginsCopy = false)
    {
        Protos.CopyPosition from = _requests.Wanted.From;
        var to = new Protos.CopyPosition { Copy = 1, Changes = from.Changes + changes, WalkFrom = ByteString.CopyFromUtf8("row") };
        _requests.Answer(new Protos.PagePiece
        {
            From = from,
            To = to,
            Seal = new Protos.ParcelSeal(),
            StepRows = StepRows,
            ChangesLeft = changesLeft,
            BeginsCopy = beginsCopy,
        });
        _requests.Answer(new Protos.RowsTaken { Position = to });
        _loop.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(to, _requests.Wanted.From);
        return _requests.Wanted.PageBytes;
    }

    private sealed class OpenRequests : INodeRequests
    {
        private readonly Queue<Action<PeerAnswer>> _open = [];

        public Protos.ReadPage Wanted { get; private set; } = new();

        public void Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer)
        {
            if (kind == RequestKind.ReadParcel && ReadParcelOperation.TryRead(operation, out ReadParcelOperation read))
            {
                Wanted = read.Page!;
            }

            _open.Enqueue(answer);
        }

        public void Answer(IMessage result) => _open.Dequeue()(new PeerAnswer(ResponseOutcome.Ok, result.ToByteArray(), ""));
    }
}
