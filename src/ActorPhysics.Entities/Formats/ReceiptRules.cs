using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Formats;

/// <summary>What callers and shards must agree on about receipts.</summary>
internal static class ReceiptRules
{
    public const ulong KeyLifetimeMs = 24 * 60 * 60_000;

    public const string ErasedRefusal = "The request was refused, and the reason has been erased.";

    /// <summary>How many other entities a tombstone names. It decides replicated state, so it cannot change.</summary>
    public const int MaxChangedTogether = 100;

    /// <summary>Where all receipts of one key are stored. No entity type has such a name.</summary>
    public static ByteString KeyOfTransaction(ByteString receipt) => ByteString.CopyFrom([.. ReceiptRules.TransactionPrefix, .. receipt.Span]);

    /// <summary>Whether a result can say anything about a person.</summary>
    public static bool HasData(CallReply reply) => reply.Kind == ReplyKind.Refused
        || (reply.Json.Span.TrimEnd(" \t\r\n"u8) is { IsEmpty: false } json
            && !json.SequenceEqual("null"u8) && !json.SequenceEqual("true"u8) && !json.SequenceEqual("false"u8));

    /// <summary>The outcome that gives an entity a link.</summary>
    /// <param name="unique">A key may be used again while its former links last.</param>
    public static Outcome OutcomeOf(ResultLink link, ulong unique) => new()
    {
        Origin = new Origin
        {
            Receipt = ByteString.CopyFrom([(byte)'t', .. SortableNumber.Bytes((long)unique), .. ReceiptRules.SuffixOf(link)]),
        },
        Reply = new CallReply { Json = link.ToByteString() },
    };

    public static ReadOnlySpan<byte> TransactionPrefix => "$transaction/"u8;

    /// <summary>A link lasts twice as long as its result, so its name says which kind of key that has.</summary>
    private static ReadOnlySpan<byte> SuffixOf(ResultLink link) =>
        link.Shared.Span is [AutomaticReceipts.OfWork, ..] ? link.Shared.Span[..1] : [];
}
