using System.Buffers;
using System.Text.Json;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Stored;

/// <summary>
/// A value as it was written. A member without a setter may hold what cannot be stored, such as a reference to its parent. It is left out, and
/// <see cref="Verify"/> accepts that only if the owner's code rebuilds it.
/// </summary>
public sealed class StoredDocument
{
    private const string MaskedRemedy = "Its setter does not restore what its getter shows. Declare a private field in place of the keyword 'field'.";

    private readonly StoredCodec _codec;
    private readonly object? _value;
    private readonly int _stringOrder;
    private readonly bool _isCanonical;
    private FieldShape[] _omitted = [];
    private WriteContext _pass = null!;

    // Why the first member was left out. It is the best explanation if the value is refused in the end.
    private NotSupportedException? _firstProblem;

    /// <exception cref="NotSupportedException">The value cannot be written.</exception>
    internal StoredDocument(StoredCodec codec, object? value, int stringOrder = 0, bool isCanonical = false)
    {
        _codec = codec;
        _value = value;
        _stringOrder = stringOrder;
        _isCanonical = isCanonical;
        Json = Write();
    }

    /// <summary>With a trailer if it needs one.</summary>
    public ByteString Json { get; private set; }

    private string TypeName => TypeShape.NameOf(_codec.Type);

    /// <summary>Reads back whatever the user's code has a part in.</summary>
    /// <exception cref="NotSupportedException">The value would not come back as it is. The message names the member.</exception>
    internal ByteString Verify()
    {
        foreach ((StoredByConverter converter, object value, StoredProperty? member) in _pass.Converted)
        {
            if (RoundTrip.Attempt(() => converter.RequireReadsBack(value)) is { } fault)
            {
                throw Problem(member?.Field?.Label ?? member?.DeclaredName ?? TypeName, fault);
            }
        }

        while ((_pass.NeedsCheck || _omitted.Length > 0) && !ReadsBack())
        {
            Json = Write();
        }

        return Json;
    }

    private static NotSupportedException Problem(string member, Exception fault) =>
        new($"{member} does not come back as it was. {fault.Message}", fault);

    private static bool IsAboutValue(Exception fault) => fault is not (OutOfMemoryException or CodecException);

    private ByteString Write()
    {
        while (true)
        {
            try
            {
                // Only a second pass can number the first occurrence of a shared object.
                ByteString json = WritePass(shared: null);
                return _pass.Repeated is null || _isCanonical ? json : WritePass(_pass.Repeated);
            }
            catch (Exception fault) when (IsAboutValue(fault))
            {
                Omit(_pass.HiddenFields, Problem(TypeName + _pass.CodePath, fault));
            }
        }
    }

    private ByteString WritePass(Dictionary<object, int>? shared)
    {
        _pass = new WriteContext(_codec.Role, shared) { StringOrder = _stringOrder, IsCanonical = _isCanonical, Omitted = _omitted };
        using var json = ScratchBuffer.Rent();
        Utf8JsonWriter writer = json.TakeWriter(_codec.Types.Options.MaxDepth);
        _codec.Root.Write(writer, _value, _pass);
        json.Finish(writer);

        if (_codec is { Role: JsonRole.State, Root: StoredObject { HasFieldsBesideAccessors: true } } && json.WrittenSpan is [.., (byte)'}'])
        {
            OwnMembersMark.Append(json);
        }

        if ((_pass.IsExtended || _stringOrder != 0) && !_isCanonical)
        {
            json.Write(new JsonTrailer(JsonForm.Fields, _stringOrder).ToBytes());
        }

        return ByteString.CopyFrom(json.WrittenSpan);
    }

    /// <summary>Returns false after it has chosen one more member to leave out.</summary>
    private bool ReadsBack()
    {
        var reading = new ReadContext(_codec.Role, JsonTrailer.Of(Json.Span)) { OwnMembersEnd = OwnMembersMark.Find(Json.Span) };
        object? copy;
        try
        {
            copy = _codec.Root.Read(Json.Span, reading);
        }
        catch (Exception fault) when (IsAboutValue(fault))
        {
            // A callback may fill a private collection that it expects to be empty.
            IEnumerable<FieldShape> filled = reading.InCallbackOf?.Fields.Where(each => CollectionKind.Of(each.Field.FieldType) is not null) ?? [];
            Omit(filled.Concat(reading.HiddenFields), Problem(TypeName + reading.CodePath, fault));
            return false;
        }

        Fingerprint original = FingerprintOf(_value);
        Fingerprint restored = FingerprintOf(copy);
        bool isMasked = original.FirstLossIn(restored).FirstOrDefault() is { IsRestored: true, IsAutomatic: false };
        if (original.LossesIn(restored, isMasked ? MaskedRemedy : TypeRules.Remedy) is not [var loss, ..])
        {
            return true;
        }

        Omit(original.FirstLossIn(restored), new NotSupportedException(loss));
        return false;
    }

    private Fingerprint FingerprintOf(object? value)
    {
        // A member that is left out may be a cache, which only its getter fills in the copy.
        ValueRole role = _codec.Role == JsonRole.State ? ValueRole.ImmutableState : ValueRole.Payload;
        var rules = new JsonRules(role) { WritesAllFields = _omitted.Length == 0, SkipsGetters = _omitted.Length == 0, SeesThroughWrappers = true };
        try
        {
            return new Fingerprint(_codec.Types.Contract, value, _codec.Type, rules);
        }
        catch (Exception fault) when (_firstProblem is not null && IsAboutValue(fault))
        {
            // What could not be written cannot be compared either.
            throw _firstProblem;
        }
    }

    private void Omit(IEnumerable<FieldShape> candidates, NotSupportedException problem)
    {
        _firstProblem ??= problem;
        _omitted = [.. _omitted, candidates.FirstOrDefault(each => !each.IsRestored && !_omitted.Contains(each)) ?? throw _firstProblem];
    }
}
