using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Copying;

/// <summary>Applies the commands by which rows are copied ahead of a handoff. Each returns its result, or null if the group cannot obey it.</summary>
internal static class CopyCommands
{
    public static byte[]? Offer(StateContents state, ReadOnlySpan<byte> payload, Coordinate at)
    {
        if (state.Keys is not { Rows: { } rows, Ownership: var ownership }
            || !GeneratedMessages.TryParse(Protos.OfferRows.Parser, payload, out Protos.OfferRows? offer)
            || offer is not { Order: not null, StepRows: > 0 }
            || HandoffMapping.FromMessage(offer.Order) is not { } order)
        {
            return null;
        }

        HandoffVerdict verdict = ownership.Judge(order, at.Group, at.ConfigEpoch);
        if (verdict.Proceeds && rows.Offer(order, isWholeShard: ownership.Owned == order.Range, offer.StepRows, at) is { } work)
        {
            verdict = HandoffVerdict.Refused(HandoffRefusal.Busy, work);
        }

        return new HandoffAnswer(verdict.Refusal, verdict.Reason ?? "", Seal: default, ReceivedBytes: 0, IsOwned: false).Encode();
    }

    public static byte[]? Take(StateContents state, ReadOnlySpan<byte> payload, GroupId self)
    {
        if (state.Keys is null || !TryDecode(payload, out TakeIn? order, out Protos.PagePiece? piece))
        {
            return null;
        }

        // The version travels with the rows, as it does with a parcel.
        state.Parts.Version.Raise(piece.MachineVersion);
        state.RequireSupportedVersion();
        KeyOwnership ownership = state.Keys.Ownership;
        return ownership.JudgeRows(order, self).Reason is { } refusal
            ? new Protos.RowsTaken { Refusal = refusal }.ToByteArray()
            : state.Keys.Rows?.Take(order, piece, isWholeShard: ownership.Owned is null).ToByteArray();
    }

    public static bool TryDecode(
        ReadOnlySpan<byte> payload, [NotNullWhen(true)] out TakeIn? order, [NotNullWhen(true)] out Protos.PagePiece? piece)
    {
        _ = GeneratedMessages.TryParse(Protos.TakeRows.Parser, payload, out Protos.TakeRows? message);
        order = message?.Order is { } terms ? HandoffMapping.FromMessage(terms) : null;
        piece = message?.Piece;
        return order is not null
            && piece is { From: { } from, To: not null, Seal: not null, OffsetBytes: >= 0, StepRows: > 0 }
            && (piece.BeginsCopy || from.Copy != 0);
    }
}
