using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>A call under an automatic key.</summary>
/// <param name="content">The hash of its request.</param>
internal sealed class KeyedCall(
    EntityClient entities,
    ByteString key,
    Message message,
    ByteString content,
    CallCertificate? certificate,
    CancellationToken cancellation) : KeyedStep<CallReply>
{
    public override async Task<Done?> TryRunAsync(ByteString slot, KeyUse use)
    {
        use.Content = content;
        CallReply reply = await SendAsync(slot, use.ToByteString()).ConfigureAwait(false);
        return reply is { Kind: ReplyKind.Failed, Failure: (uint)EntityFailure.KeyReused } ? null : new Done(reply);
    }

    /// <summary>The reply comes from the entity, so that its filters see the repeat.</summary>
    public override async Task<Done?> TryRepeatAsync(StoredStep earlier, KeyUse use) => earlier.Use.Content == content
        ? new Done(await SendAsync(earlier.Slot, earlier.Receipt.Fingerprint).ConfigureAwait(false))
        : null;

    public override Task<CallReply> RunDisplacedAsync(ByteString slot) =>
        throw Displaced(slot, $"call of {message.Name} on '{key.ToStringUtf8()}'");

    public override Task<Receipt?> ReadAsync(ByteString slot) =>
        entities.Caller.ReadReceiptAsync(key, slot, entities.Timeout, cancellation);

    private async Task<CallReply> SendAsync(ByteString slot, ByteString fingerprint)
    {
        var origin = new Origin { Receipt = slot, Fingerprint = fingerprint };
        CallReply reply = await entities.Caller
            .CallAsync(key, message, origin, entities.Timeout, cancellation, certificate).ConfigureAwait(false);
        HasUsedSlot = reply is { Kind: ReplyKind.Done or ReplyKind.Refused, IsRecorded: true, LeavesKeyFree: false }
            && !FilterRefusals.IsOne(reply);
        return reply;
    }
}
