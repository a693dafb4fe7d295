using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Handoffs;

/// <summary>One page of rows on its way from a node of the giver into the taker's log. Several of its pieces travel at once.</summary>
/// <param name="ended">Called once, when no piece is under way any more.</param>
internal sealed class PageRun(HandoffCourier courier, GroupId taker, TakeIn terms, NodeId source, Protos.ReadPage wanted, Action<PageRun> ended)
{
    private const int MaxPiecesUnderWay = 8;

    private long _nextOffset;
    private int _underWay;

    /// <summary>The page's first piece; null if none came.</summary>
    public Protos.PagePiece? First { get; private set; }

    /// <summary>The taker's furthest answer; null if it gave none, or if the page had no news for it.</summary>
    public Protos.RowsTaken? Taken { get; private set; }

    public CourierEnd? Failure { get; private set; }

    public void Begin() => Read(offset: 0);

    private void Read(long offset)
    {
        _underWay++;
        var read = new ReadParcelOperation(terms.Id, offset, courier.Bounds.PieceBytes) { Page = wanted };
        byte[] operation = ProtoEncoding.ToArray<ReadParcelOperation.Encoder, ReadParcelOperation>(read);
        courier.Requests.Ask(source, terms.Giver.Group, RequestKind.ReadParcel, operation, CourierRetries.Patience, OnPiece);
    }

    private void OnPiece(PeerAnswer answer)
    {
        if (!answer.IsDone
            || !GeneratedMessages.TryParse(Protos.PagePiece.Parser, answer.Result.Span, out Protos.PagePiece? piece)
            || piece is not { Seal: not null, To: not null }
            || First?.Seal.Equals(piece.Seal) == false)
        {
            EndPiece(new CourierEnd(ResponseOutcome.Unavailable, $"{source} has no rows of {terms.Id}: {answer.Outcome} {answer.Detail}"));
            return;
        }

        if (First is null)
        {
            First = piece;
            _nextOffset = piece.Data.Length;
        }

        if (piece.To.Equals(piece.From))
        {
            EndPiece(failure: null);
            return;
        }

        byte[] payload = new Protos.TakeRows { Order = HandoffMapping.ToMessage(terms), Piece = piece }.ToByteArray();
        byte[] operation = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new() { Kind = CommandKind.TakeRows, Payload = payload });
        courier.Requests.Ask(courier.Self, taker, RequestKind.Command, operation, CourierRetries.Patience, OnTaken);
        ReadMore();
    }

    private void OnTaken(PeerAnswer answer)
    {
        if (!answer.IsDone || !GeneratedMessages.TryParse(Protos.RowsTaken.Parser, answer.Result.Span, out Protos.RowsTaken? taken))
        {
            EndPiece(new CourierEnd(answer.Outcome, $"{taker}: {answer.Outcome} {answer.Detail}"));
            return;
        }

        Taken = First!.To.Equals(Taken?.Position) ? Taken : taken;
        EndPiece(taken.Refusal.Length == 0 ? null : new CourierEnd(ResponseOutcome.Unavailable, $"{taker}: {taken.Refusal}"));
    }

    private void ReadMore()
    {
        while (Failure is null && _underWay < MaxPiecesUnderWay && (ulong)_nextOffset < First!.Seal.LengthBytes)
        {
            Read(_nextOffset);
            _nextOffset += First.Data.Length;
        }
    }

    private void EndPiece(CourierEnd? failure)
    {
        Failure ??= failure;
        _underWay--;
        ReadMore();
        if (_underWay == 0)
        {
            ended(this);
        }
    }
}
