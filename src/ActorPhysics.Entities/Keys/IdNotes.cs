using System.Globalization;
using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Keys;

/// <summary>
/// An id that is made from an idempotency key outlasts the key's receipts. So the cluster notes for good when a key
/// first made one, and refuses the key once those receipts may be gone.
/// </summary>
internal static class IdNotes
{
    /// <exception cref="EntityException">The id was first made over a day ago.</exception>
    public static async Task RequireFreshAsync(EntityClient entities, Guid id, long nowMs)
    {
        EntityCaller caller = entities.Caller;
        string tenant = await entities.Rules.FindTenantAsync().ConfigureAwait(false) ?? "";
        var key = ByteString.CopyFromUtf8($"$id/{KeyScope.Hash(id.ToString(), tenant).ToBase64()}");
        var note = new Outcome { State = ByteString.CopyFromUtf8(nowMs.ToString(CultureInfo.InvariantCulture)) };
        var commit = new Commit { ExpectedVersion = 0, Version = caller.Runtime.NextId() | 1, Outcomes = { note } };
        Reply<ReadOnlyMemory<byte>> verdict = await caller
            .AskShardAsync(new EntityRequest { Key = key, Commit = commit }, entities.Timeout, CancellationToken.None)
            .ConfigureAwait(false);
        if (verdict.Result.Span is [(byte)Verdict.Done])
        {
            return;
        }

        EntityRow first = await caller.LoadAsync(key, entities.Timeout, CancellationToken.None).ConfigureAwait(false);
        if (nowMs - long.Parse(first.State.Span, CultureInfo.InvariantCulture) > (long)ReceiptRules.KeyLifetimeMs)
        {
            throw new EntityException(
                EntityFailure.KeyReused, "The Idempotency-Key has created something over 24 hours ago.");
        }
    }
}
