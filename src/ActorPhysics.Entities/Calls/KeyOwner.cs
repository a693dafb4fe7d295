using System.Globalization;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Keeps the hash of a caller's identity with the receipt of an idempotency key, so that nobody else gets the reply. It travels in fields that a
/// keyed call does not otherwise use, because replicas of release 0.3.0 refuse new ones. See docs/design/http-keys.md.
/// </summary>
internal static class KeyOwner
{
    /// <summary>The key came through that release, or not from an HTTP request.</summary>
    public const ulong Unknown = 0;

    private static readonly AsyncLocal<ulong> Current = new();

    /// <summary>The keys of calls belong to this owner until the calling async method returns.</summary>
    public static void Enter(ulong owner) => Current.Value = owner;

    public static void Claim(Origin? origin)
    {
        if (origin is { Receipt.IsEmpty: false } && Current.Value != Unknown)
        {
            origin.Timer = Current.Value.ToString("x", CultureInfo.InvariantCulture);
        }
    }

    public static void Record(CallReply reply, Origin origin)
    {
        if (reply.Kind is ReplyKind.Done or ReplyKind.Refused)
        {
            reply.Time = Of(origin);
        }
    }

    public static bool IsAnothers(CallReply? first, Origin origin) =>
        first is { Kind: ReplyKind.Done or ReplyKind.Refused, Time: not Unknown } && Of(origin) != Unknown && Of(origin) != first.Time;

    /// <summary>Returns the owner of a key; null if the key is not in use.</summary>
    /// <param name="entity">Null for the key of a transaction.</param>
    public static async Task<ulong?> FindAsync(EntityClient entities, EntityRef? entity, string idempotencyKey, CancellationToken cancellation)
    {
        var receipt = ByteString.CopyFromUtf8("k" + idempotencyKey);
        if (entity is null)
        {
            return (await TransactionKey.FindAsync(entities.Caller, receipt, entities.Timeout, cancellation).ConfigureAwait(false))?.Time;
        }

        var key = ByteString.CopyFromUtf8(entity.ToString());
        return (await entities.Caller.ReadReceiptAsync(key, receipt, entities.Timeout, cancellation).ConfigureAwait(false))?.Reply.Time;
    }

    private static ulong Of(Origin origin) =>
        origin.TimerToken == 0 && ulong.TryParse(origin.Timer, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong owner)
            ? owner
            : Unknown;
}
