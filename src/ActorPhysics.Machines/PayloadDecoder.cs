using System.Diagnostics.CodeAnalysis;
using System.IO.Hashing;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Machines;

/// <summary>
/// Decodes a payload once for its validation, its key and its execution. The machine may change or keep the value that it executes, so that value is never
/// used again. The cache belongs to the thread, so its size does not grow with the number of groups.
/// </summary>
internal sealed class PayloadDecoder<T>(ICommandCodec<T> codec)
{
    private const int Slots = 1024;
    private const int MaxSmallBytes = 1024;

    // Larger payloads all use the last slot.
    [ThreadStatic]
    private static Slot[]? _cache;

    private readonly record struct Slot(PayloadDecoder<T>? Owner, byte[] Bytes, T Value);

    /// <summary>Decodes for a caller that neither changes nor keeps the value.</summary>
    public bool TryPeek(ReadOnlySpan<byte> payload, [MaybeNullWhen(false)] out T value, [NotNullWhen(false)] out string? refusal)
    {
        ref Slot slot = ref SlotOf(payload);
        if (Holds(slot, payload))
        {
            (value, refusal) = (slot.Value, null);
            return true;
        }

        if (!codec.TryDecode(payload, out value, out refusal))
        {
            return false;
        }

        slot = new Slot(this, payload.ToArray(), value);
        return true;
    }

    /// <summary>Decodes a value that the caller then owns. The refusal has no details, because it may become replicated state.</summary>
    public bool TryTake(ReadOnlySpan<byte> payload, [MaybeNullWhen(false)] out T value, [NotNullWhen(false)] out string? refusal)
    {
        ref Slot slot = ref SlotOf(payload);
        if (!Holds(slot, payload))
        {
            if (codec.TryDecode(payload, out value, out refusal))
            {
                return true;
            }

            refusal = codec is JsonCommandCodec<T> ? JsonCodec<T>.Stable(refusal) : refusal;
            return false;
        }

        (value, refusal) = (slot.Value, null);
        slot = default;
        return true;
    }

    /// <summary>See <see cref="IRequestTrimmer"/>. The user's options may allow JSON that cannot be trimmed, such as comments.</summary>
    public ReadOnlyMemory<byte> Trim(ReadOnlyMemory<byte> payload)
    {
        _ = RoundTrip.Attempt(() => payload = (codec as JsonCommandCodec<T>)?.Json.ForOlderReaders(payload, dropsComputed: true) ?? payload);
        return payload;
    }

    private static ref Slot SlotOf(ReadOnlySpan<byte> payload) =>
        ref (_cache ??= new Slot[Slots + 1])[payload.Length > MaxSmallBytes ? Slots : (int)(XxHash3.HashToUInt64(payload) % Slots)];

    private bool Holds(in Slot slot, ReadOnlySpan<byte> payload) => slot.Owner == this && payload.SequenceEqual(slot.Bytes);
}
