using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>A call under an automatic key.</summary>
/// <param name="content">The hash of its request.</param>
internal sealed class KeyedCall(
    EntityClient entities,
    EntityType type,
    ByteString key,
    Message message,
    ByteString content,
    CallCertificate? certificate,
    CancellationToken cancellation)
{
    public ByteString Entity => key;

    public ByteString Content => content;

    public static bool HasReceipt(CallReply reply) =>
        reply is { Kind: ReplyKind.Done or ReplyKind.Refused, IsRecorded: true, LeavesKeyFree: false }
            && !FilterRefusals.IsOne(reply);

    /// <summary>The reply to a repeat comes from the entity too, so that its filters see it.</summary>
    public ValueTask<CallReply> SendAsync(ByteString receipt)
    {
        var origin = new Origin { Receipt = receipt, Fingerprint = content };
        return entities.Caller.CallAsync(key, message, origin, entities.Timeout, cancellation, certificate);
    }

    /// <summary>
    /// Runs the handler in a transaction that commits no change. Returns null unless it has only read or refused.
    /// </summary>
    public async Task<CallReply?> TryReadAsync()
    {
        try
        {
            return certificate is null
                ? await new TransactionRunner<CallReply>(entities, ReadAsync, key: null, cancellation).RunAsync()
                    .ConfigureAwait(false)
                : null;
        }
        catch (RefusedException refusal)
        {
            return Outcomes.ReplyOf(refusal);
        }
        catch (Exception fault) when (fault is EntityException or WouldChangeException)
        {
            return null;
        }
    }

    public override string ToString() => $"its call of {message.Name} on '{key.ToStringUtf8()}'";

    private async Task<CallReply> ReadAsync(EntityTransaction transaction)
    {
        CallReply reply = await transaction.CallAsync(type, key, message).ConfigureAwait(true);
        return transaction.HasChanges ? throw new WouldChangeException() : reply;
    }
}

/// <summary>A call that is announced, and may be sent under this receipt.</summary>
/// <param name="Free">Call it if the call ends without a receipt.</param>
internal sealed record AdmittedCall(ByteString Receipt, Action Free);

/// <summary>Ends a transaction that may only read.</summary>
internal sealed class WouldChangeException : Exception;
