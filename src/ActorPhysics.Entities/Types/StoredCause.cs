using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Formats;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>An effect id that a job or a process keeps as text, so that its later work derives from it. See docs/design/scheduler.md.</summary>
internal static class StoredCause
{
    /// <summary>A cause for what a client's request begins. Its entry is not known yet, so the id is random.</summary>
    public static ByteString Create(HandlerContext context)
    {
        // A small number in the place of the entry keeps the keys as short as others.
        return EffectIds.OfClock((Draw() >> 40) + 1, $"{Draw()} {Draw()}");

        ulong Draw() => context.Entities!.Caller.Runtime.NextId();
    }

    public static string Write(ByteString cause, ByteString entity) => $"{EffectIds.Decode(cause)}@{EffectIds.OwnerOf(entity.Span):x}";

    /// <exception cref="EntityException">The text was changed by hand.</exception>
    public static ByteString Read(string text, ByteString entity) =>
        text.Split('@') is [var cause, var hash] && EffectId.TryParse(cause, out EffectId id)
        && ulong.TryParse(hash, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong owner)
            ? EffectIds.Adopt(EffectIds.Encode(id), owner, entity.Span)
            : throw new EntityException(EntityFailure.IncompatibleState, $"'{text}' is no cause of idempotency keys. Keep it as it was stored.");
}
