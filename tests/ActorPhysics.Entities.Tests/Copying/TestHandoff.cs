using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Entities.Tests.Copying;

/// <summary>Moves the upper half of the hash points from one shard to another. The test plays the config actor and the courier.</summary>
internal sealed class TestHandoff(TestShard giver, TestShard taker, ulong id = 1)
{
    public static readonly KeyRange Upper = KeyRange.TryCreate(KeyPoint.At(new HashPoint(1UL << 63)), to: null)!.Value;

    private static readonly SpaceId Space = new(1);

    private Protos.CopyPosition _position = new();
    private ParcelSeal _seal;

    public TestShard Giver { get; set; } = giver;

    public TestShard Taker { get; set; } = taker;

    public int StepRows { get; init; } = 1024;

    public int PieceBytes { get; init; } = 256 * 1024;

    private HandOut HandOut => new(new HandoffId(id), Space, ConfigEpoch.Founding, Upper, PartyOf(Taker), new ShardMapVersion(1 + id));

    private TakeIn TakeIn => new(new HandoffId(id), Space, Upper, PartyOf(Giver), new ShardMapVersion(1 + id), _seal, OffsetBytes: 0);

    public static TestShard NewShard(ulong group, KeyRange? range, StateStore? store = null) =>
        new(EntityMachine.Definition.Version, store: store, keys: new(Space, ShardingKind.Hash, ShardMapVersion.Founding, range), group: group);

    /// <summary>Returns whether the giver is ready.</summary>
    public bool Offer()
    {
        var offer = new Protos.OfferRows { Order = HandoffMapping.ToMessage(HandOut), StepRows = StepRows };
        return !Ask(Giver, CommandKind.OfferRows, offer.ToByteArray()).IsRefused;
    }

    /// <summary>The pieces of the next page; none if the replica is behind.</summary>
    public List<Protos.PagePiece> ReadPage(TestShard? replica = null)
    {
        List<Protos.PagePiece> pieces = [];
        var read = new ReadParcelOperation(new HandoffId(id), 0, PieceBytes) { Page = new() { From = _position, PageBytes = PieceBytes } };
        while ((pieces is [] || (ulong)read.OffsetBytes < pieces[0].Seal.LengthBytes) && (replica ?? Giver).State.Rows!.ReadPiece(read) is { } piece)
        {
            pieces.Add(piece);
            read = read with { OffsetBytes = read.OffsetBytes + piece.Data.Length };
        }

        return pieces;
    }

    /// <summary>Returns the refusal; empty if there is none.</summary>
    public string Take(Protos.PagePiece piece)
    {
        var rows = new Protos.TakeRows { Order = HandoffMapping.ToMessage(TakeIn), Piece = piece };
        Protos.RowsTaken taken = Protos.RowsTaken.Parser.ParseFrom(Taker.Apply(CommandKind.TakeRows, rows.ToByteArray()));
        _position = taken.Position ?? _position;
        return taken.Refusal;
    }

    /// <summary>Returns whether the copy has caught up.</summary>
    public bool CopyPage()
    {
        List<Protos.PagePiece> pieces = ReadPage();
        pieces.ForEach(piece => Take(piece));
        return pieces[0] is { ChangesLeft: 0, To.WalkFrom.IsEmpty: true } && pieces[0].To.Equals(_position);
    }

    public HandoffRefusal Freeze()
    {
        HandoffAnswer answer = Ask(Giver, CommandKind.HandOut, HandoffCodec.Encode(HandOut));
        _seal = answer.Seal;
        return answer.Refusal;
    }

    public HandoffRefusal CarryParcel()
    {
        Assert.True(Giver.State.TryReadParcel(new HandoffId(id), offsetBytes: 0, int.MaxValue, out ReadOnlyMemory<byte> parcel));
        Assert.Equal(_seal.LengthBytes, parcel.Length);
        return Ask(Taker, CommandKind.TakeIn, HandoffCodec.Encode(TakeIn, parcel.Span)).Refusal;
    }

    public void Release() => Assert.False(Ask(Giver, CommandKind.Release, HandoffCodec.Encode(new Release(new HandoffId(id)))).IsRefused);

    private static HandoffParty PartyOf(TestShard shard) => new(shard.State.Applied.Group, new GroupIncarnation(1));

    private static HandoffAnswer Ask(TestShard shard, CommandKind kind, byte[] order)
    {
        Assert.True(HandoffAnswer.TryDecode(shard.Apply(kind, order), out HandoffAnswer? answer));
        return answer;
    }
}
