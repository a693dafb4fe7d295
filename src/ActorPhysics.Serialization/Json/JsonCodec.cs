using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Json;

/// <summary>Writes and reads the payloads of state machines. Users know it as <c>JsonCommandCodec</c>.</summary>
public sealed class JsonCodec<TValue>
{
    private const int LongestName = 120;

    private static readonly string NotOfType = $"The payload is no JSON of {typeof(TValue).Name}.";

    private readonly JsonSerializerOptions _options;
    private readonly Lazy<bool> _isSimple;
    private readonly Layout?[] _layouts = new Layout?[(int)JsonForm.Refused + 1];
    private readonly Lazy<bool> _editsBytes;

    public JsonCodec(JsonSerializerOptions options)
    {
        if (options.TypeInfoResolver is null)
        {
            options.MakeReadOnly(populateMissingResolver: true);
        }

        if ((options.TypeInfoResolver as ContextResolver)?.ProblemOf(typeof(TValue)) is { } problem)
        {
            throw new NotSupportedException(problem);
        }

        PayloadOptions.RequireOrdered(typeof(TValue), options);
        _options = options;
        _isSimple = new Lazy<bool>(() => Contract.IsSimple(typeof(TValue)));
        _editsBytes = new Lazy<bool>(EditsBytes);
    }

    /// <summary>Whether null is a value, as it is for a client that reads a result.</summary>
    public bool AllowsNull { get; init; }

    /// <summary>The member of the type that cannot round-trip, with the remedy; null if there is none.</summary>
    public string? Problem => RoundTrip.IsAvailable(_options) ? Contract.ProblemOf(typeof(TValue)) : null;

    /// <summary>The member of type <see cref="object"/>, with the remedy; null if there is none.</summary>
    public string? UntypedMember => RoundTrip.IsAvailable(_options) ? Contract.UntypedMemberOf(typeof(TValue)) : null;

    public JsonSerializerOptions Options => _options;

    private bool DefersRefusal { get; init; }

    private bool WritesRequests { get; init; }

    private bool IsWalkable => _options.ReferenceHandler is null && (RuntimeFeature.IsDynamicCodeSupported || _options.TypeInfoResolver is ContextResolver);

    private JsonContract Contract => field ??= JsonContract.Of(_options);

    public void Encode(TValue value, IBufferWriter<byte> output)
    {
        if (!_editsBytes.Value)
        {
            EncodeWhole(value, output);
            return;
        }

        ReadOnlyMemory<byte> whole = WholeBytesOf(value);
        output.Write(WritesRequests ? ForOlderReaders(whole, dropsComputed: false).Span : FormerNameWalk.Apply(new(whole), LayoutOf(JsonTrailer.Of(whole.Span).Form)).ToArray());
    }

    public bool TryDecode(ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out TValue value, [NotNullWhen(false)] out string? refusal)
    {
        JsonForm form = JsonTrailer.Of(encoded).Form;
        if (form == JsonForm.Refused && encoded.IndexOf((byte)'\n') is var end and >= 0)
        {
            if (!DefersRefusal)
            {
                (value, refusal) = (default, Encoding.UTF8.GetString(encoded[..end]));
                return false;
            }

            encoded = encoded[(end + 1)..^JsonTrailer.LengthBytes];
            form = JsonTrailer.Of(encoded).Form;
        }

        try
        {
            bool needsWalk = IsWalkable && (LayoutOf(form).HasDeclarations || !LayoutOf(form).RedundantNotes.AreAllIn(encoded));
            value = Read(needsWalk ? new ReadingWalk(new(encoded.ToArray())).Run(LayoutOf(form)).ToArray() : encoded, form);
            refusal = value is not null || AllowsNull ? null : NotOfType;
            return refusal is null;
        }
        catch (Exception fault) when (SaysNoValue(fault))
        {
            (value, refusal) = (default, NotOfType + Detail(encoded, form, fault));
            return false;
        }
    }

    /// <summary>A refusal without its details. This text may become replicated state, so it must not change between releases.</summary>
    public static string Stable(string refusal) => refusal.StartsWith(NotOfType, StringComparison.Ordinal) ? NotOfType : refusal;

    /// <summary>The codec for commands and queries, which replicas with older code must be able to read. Only a strict reader needs that.</summary>
    public JsonCodec<TValue> ForRequests() =>
        WritesRequests || _options.UnmappedMemberHandling != JsonUnmappedMemberHandling.Disallow || !IsWalkable ? this : new(_options) { WritesRequests = true };

    /// <summary>A request that this codec can decode, without the members that are not set. See <see cref="RequestWalk"/>.</summary>
    public ReadOnlyMemory<byte> ForOlderReaders(ReadOnlyMemory<byte> request, bool dropsComputed)
    {
        JsonForm form = JsonTrailer.Of(request.Span).Form;
        if (!WritesRequests || !LayoutOf(form).HasOmissions)
        {
            return request;
        }

        var walk = new RequestWalk(new(request)) { DropsComputed = dropsComputed, HasNotes = DefaultsNote.MayBeIn(request.Span) };
        byte[] shorter = walk.Run(LayoutOf(form)).ToArray();
        bool isAlike = !walk.ReliesOnInitializer;
        if (!isAlike && TryDecode(request.Span, out TValue? meant, out _))
        {
            // Releases up to 0.2.0 do not read the note, and take the initializer's value.
            _ = RoundTrip.Attempt(() => isAlike = WholeBytesOf(meant).Span.SequenceEqual(
                WholeBytesOf(Read(new ReadingWalk(new(shorter)) { SkipsNotes = true }.Run(LayoutOf(form)).ToArray(), form)).Span));
        }

        return isAlike ? shorter : request;
    }

    /// <summary>
    /// The codec for a replica's results. The command has been applied by then, and an exception would halt the group, so a result that does not round-trip
    /// is encoded with the reason, and the client's decoder refuses it.
    /// </summary>
    public JsonCodec<TValue> ForReplies() => new(_options) { DefersRefusal = true };

    /// <summary>
    /// The serializer throws <see cref="JsonException"/>; the others are what a type's own constructor or converter throws to refuse its
    /// arguments. Anything else (out of memory, say) may strike one replica alone and must not pass for a refusal.
    /// </summary>
    private static bool SaysNoValue(Exception fault) =>
        fault is JsonException or ArgumentException or FormatException or OverflowException or InvalidOperationException;

    private bool EditsBytes() => IsWalkable && (_isSimple.Value ? [JsonForm.Plain] : (JsonForm[])[JsonForm.Plain, JsonForm.Fields])
        .Select(LayoutOf).Any(layout => layout.HasDeclarations || (WritesRequests && layout.HasOmissions));

    private Layout LayoutOf(JsonForm form) => _layouts[(int)form] ??= Contract.LayoutOf(typeof(TValue), form);

    private TValue Read(ReadOnlySpan<byte> json, JsonForm form) => form == JsonForm.Plain
        ? JsonSerializer.Deserialize<TValue>(json, _options)!
        : Contract.Read<TValue>(new ReadOnlySequence<byte>(json.ToArray()), hints: null, out _)!;

    /// <summary>Names the member at fault. It quotes no exception, so it depends only on the bytes.</summary>
    private string Detail(ReadOnlySpan<byte> json, JsonForm form, Exception fault)
    {
        var walk = new ReadingWalk(new(json.ToArray()));
        if (!IsWalkable || RoundTrip.Attempt(() => walk.Run(LayoutOf(form))) is not null)
        {
            return "";
        }

        bool isStrict = _options.UnmappedMemberHandling == JsonUnmappedMemberHandling.Disallow;
        return (walk.Unread.FirstOrDefault(each => each.Discriminator is not null || (isStrict && each.Namesake is null)), walk.Missing) switch
        {
            ({ Discriminator: { } name } unknown, _) => $" {unknown.Owner.Name} has no subtype {Shorten(name)}.",
            ({ } unknown, var missing) => $" {unknown.Owner.Name} has no member '{Shorten(unknown.Path)}'"
                + (missing is { } lacking && lacking.Owner == unknown.Owner ? $", and needs '{lacking.Path}'." : "."),
            (_, { } missing) => $" {missing.Owner.Name} needs the member '{missing.Path}'.",
            _ => fault is JsonException { Path: ['$', _, ..] path } ? $" The member '{Shorten(path.TrimStart('$', '.'))}' of {walk.Root?.Name} has a wrong value." : "",
        };

        static string Shorten(string text) => text.Length > LongestName ? text[..LongestName] + "..." : text;
    }

    private ReadOnlyMemory<byte> WholeBytesOf(TValue value)
    {
        var whole = new ArrayBufferWriter<byte>();
        EncodeWhole(value, whole);
        return whole.WrittenMemory;
    }

    private void EncodeWhole(TValue value, IBufferWriter<byte> output)
    {
        if (!RoundTrip.IsAvailable(_options) || value is null)
        {
            RoundTrip.Serialize(value, _options, output);
        }
        else if (!_isSimple.Value || !TryEncodeSimple(value, output))
        {
            EncodeChecked(value, output);
        }
    }

    /// <summary>The usual case: one pass, and nothing is read back.</summary>
    private bool TryEncodeSimple(TValue value, IBufferWriter<byte> output)
    {
        using var scratch = ScratchBuffer.Rent();
        try
        {
            RoundTrip.Serialize(value, Contract.Guarded, scratch);
        }
        catch (Exception fault) when (fault is NotSupportedException || SaysNoValue(fault))
        {
            return scratch.HasOverflowed ? throw PayloadLimits.TooLarge() : false;
        }

        // The writer turns a lone surrogate into the replacement character.
        bool isExact = scratch.WrittenSpan.IndexOf("\\uFFFD"u8) < 0 && (RuntimeFeature.IsDynamicCodeSupported || typeof(TValue).IsPrimitive || ReadsBack(scratch.WrittenSpan));
        output.Write(isExact ? scratch.WrittenSpan : default);
        return isExact;
    }

    private bool ReadsBack(ReadOnlySpan<byte> json)
    {
        try
        {
            return json.SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(JsonSerializer.Deserialize<TValue>(json, _options), _options));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            return false;
        }
    }

    private void EncodeChecked(TValue value, IBufferWriter<byte> output)
    {
        WrittenJson written = Contract.Write(value, JsonRules.Payload);
        if (written.Loss is not null && !DefersRefusal)
        {
            bool breaksOptions = written is { Bytes.IsEmpty: true, Cause: JsonException, Fingerprint.Suspect: null };
            ExceptionDispatchInfo.Throw(breaksOptions ? written.Cause! : written.Refusal());
        }

        output.Write(written.Loss is null ? [] : Encoding.UTF8.GetBytes(written.Loss.ReplaceLineEndings(" ") + "\n"));
        foreach (ReadOnlyMemory<byte> segment in written.Bytes)
        {
            output.Write(segment.Span);
        }

        output.Write(written.Loss is null ? [] : new JsonTrailer(JsonForm.Refused, 0).ToBytes());
    }
}
