using System.Buffers;
using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Json;

/// <summary>How a value is written and checked.</summary>
internal sealed record JsonRules(ValueRole Role)
{
    public static JsonRules Payload { get; } = new(ValueRole.Payload);

    /// <summary>What the reader of a state will know; null for a payload.</summary>
    public ComparerHints? Hints { get; init; }

    /// <summary>Receives the comparers of the value.</summary>
    public ComparerHints? Collected { get; init; }

    /// <summary>The value will be merged into another shard's state, so the comparer of its outermost collection does not matter.</summary>
    public bool IsPart { get; init; }

    /// <summary>The caller checks the result, so the value is read back only where that decides the form.</summary>
    public bool IsCheckedLater { get; init; }

    /// <summary>Every field is written, as for entities, so what a converter writes always reaches it again.</summary>
    public bool WritesAllFields { get; init; }

    /// <summary>Whether the getters that may fill a private cache are left alone.</summary>
    public bool SkipsGetters { get; init; }

    /// <summary>Whether a read-only wrapper behind an interface counts as the map or set that it wraps, as for entities.</summary>
    public bool SeesThroughWrappers { get; init; }
}

/// <summary>A value as JSON.</summary>
/// <param name="Bytes">Empty if no form could be written.</param>
/// <param name="Loss">The member that does not come back, and the remedy; null if all do. It never quotes an exception, so replicas agree on it.</param>
/// <param name="Cause">What the serializer or the user's code threw, if anything.</param>
internal sealed record WrittenJson(ReadOnlySequence<byte> Bytes, Fingerprint Fingerprint, string? Loss = null, Exception? Cause = null)
{
    public NotSupportedException Refusal() => new(Cause is null ? Loss : $"{Loss} ({Cause.Message})", Cause);
}

/// <summary>Writes a value in the plainest form from which it comes back alike, and reads every form.</summary>
public static class RoundTrip
{
    /// <summary>False under Native AOT without a context, and in a <see cref="PlainJsonScope"/>. There, values are plain JSON and unchecked.</summary>
    internal static bool IsAvailable(JsonSerializerOptions options) =>
        (RuntimeFeature.IsDynamicCodeSupported || options.TypeInfoResolver is ContextResolver) && !PlainJsonScope.IsActive;

    /// <summary>If no form is faithful, returns the one that loses the fewest members.</summary>
    internal static WrittenJson Write<T>(this JsonContract contract, T value, JsonRules rules)
    {
        var original = new Fingerprint(contract, value, typeof(T), rules);
        rules = rules.Collected is null ? rules : rules with { Hints = rules.Collected, Collected = null };
        bool skipsPlain = original.NeedsValues && rules.Role != ValueRole.Payload && !rules.IsPart;
        (WrittenJson? best, int fewest) = (null, 0);
        foreach (JsonForm form in skipsPlain ? [JsonForm.Values, JsonForm.Fields, JsonForm.Plain] : (JsonForm[])[JsonForm.Plain, JsonForm.Values, JsonForm.Fields])
        {
            ReadOnlySequence<byte> bytes = default;
            List<string> losses = [];
            Exception? fault = Attempt(() =>
            {
                bytes = Serialize(contract, value, original, form);
                if (original.MayNeedFields || !rules.IsCheckedLater)
                {
                    losses = original.LossesIn(new Fingerprint(contract, contract.Read<T>(bytes, rules.Hints, out _), typeof(T), rules));
                }
            });
            if (fault is null && losses.Count == 0)
            {
                return new WrittenJson(bytes, original);
            }

            int lost = fault is null ? losses.Count : bytes.IsEmpty ? int.MaxValue : int.MaxValue - 1;
            if (best is null || lost < fewest)
            {
                (best, fewest) = (new WrittenJson(bytes, original, losses.FirstOrDefault(), fault), lost);
            }
        }

        return best! with
        {
            Loss = contract.ProblemOf(typeof(T)) ?? best.Loss ?? original.Suspect
                ?? $"{TypeShape.NameOf(typeof(T))}{(best.Cause as JsonException)?.Path?.TrimStart('$')} cannot be written as JSON and read back. {TypeRules.Remedy}",
        };
    }

    /// <param name="hints">Null for a payload, whose plain form is read exactly as the serializer reads it: logged commands depend on that.</param>
    /// <param name="inferredComparer">Whether a plain state lacked a comparer.</param>
    internal static T? Read<T>(this JsonContract contract, ReadOnlySequence<byte> bytes, ComparerHints? hints, out bool inferredComparer)
    {
        using var context = new DocumentContext(TrailerOf(bytes)) { Hints = hints };
        T? value = default;

        // Some attributes, such as Populate, work only with the serializer's own collection converters.
        bool isRead = hints is not null && context.Trailer.Form == JsonForm.Plain && Attempt(() => value = Deserialize<T>(bytes, contract.Inferring)) is null;
        inferredComparer = isRead && context.InferredComparer;
        return isRead ? value : Deserialize<T>(bytes, contract.OptionsOf(context.Trailer.Form));
    }

    public static JsonTrailer TrailerOf(ReadOnlySequence<byte> bytes) => JsonTrailer.Of(bytes.Slice(Math.Max(0, bytes.Length - JsonTrailer.LengthBytes)).ToArray());

    /// <summary>Returns what the action threw. Running out of memory says nothing about the value and is not caught.</summary>
    public static Exception? Attempt(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return fault;
        }
    }

    /// <summary>A check that fails has found nothing.</summary>
    public static T? OrNull<T>(Func<T?> check)
        where T : class
    {
        T? result = null;
        _ = Attempt(() => result = check());
        return result;
    }

    internal static void Serialize<T>(T value, JsonSerializerOptions options, IBufferWriter<byte> output)
    {
        using var writer = new Utf8JsonWriter(output, new JsonWriterOptions { MaxDepth = options.MaxDepth });
        JsonSerializer.Serialize(writer, value, options);
    }

    private static ReadOnlySequence<byte> Serialize<T>(JsonContract contract, T value, Fingerprint fingerprint, JsonForm form)
    {
        using var context = new DocumentContext(new JsonTrailer(form, fingerprint.StringOrder ?? 0)) { Fingerprint = fingerprint };
        var buffer = new SegmentedBuffer();
        Serialize(value, contract.OptionsOf(form), buffer);
        buffer.Write(context.Trailer.ToBytes());
        return buffer.Written;
    }

    private static T? Deserialize<T>(ReadOnlySequence<byte> bytes, JsonSerializerOptions options)
    {
        if (bytes.Length <= Array.MaxLength)
        {
            // Users' converters often read ValueSpan, which is empty for a token that crosses segments.
            return JsonSerializer.Deserialize<T>(bytes.IsSingleSegment ? bytes.FirstSpan : bytes.ToArray(), options);
        }

        var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = options.MaxDepth });
        return JsonSerializer.Deserialize<T>(ref reader, options);
    }
}
