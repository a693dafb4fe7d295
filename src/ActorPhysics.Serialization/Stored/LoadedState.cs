using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A stored state that may be changed and stored again. Members that this build does not know are kept.</summary>
public readonly struct LoadedState
{
    private readonly StoredCodec _codec;
    private readonly ByteString _stored;

    // Null for an entity that does not exist.
    private readonly ReadContext? _reading;

    // This build's JSON of the state before any handler ran.
    private readonly ByteString _asLoaded;

    /// <param name="stored">Empty for an entity that does not exist.</param>
    /// <exception cref="Exception">The state cannot be read without a loss.</exception>
    public LoadedState(StoredCodec codec, ByteString stored)
    {
        _codec = codec;
        _stored = stored;
        _asLoaded = ByteString.Empty;
        Value = Load(out _reading);
        _asLoaded = Write(Value).Json;
    }

    public object Value { get; } = null!;

    /// <summary>Null unless a nested object has an unknown member. The member around it can then be read but not changed.</summary>
    public Exception? ObstacleToChange => Nested is { } nested ? WouldDrop(nested) : null;

    private UnknownMember[] Unknown => _reading?.Unknown ?? [];

    private UnknownMember? Nested => Array.Find(Unknown, each => each.Holder is not null);

    /// <summary>Returns the JSON to store in its escaped spelling, or null if the state has not changed.</summary>
    /// <param name="evenIfUnchanged">For a new entity that has only set a timer, and for the sweep.</param>
    /// <exception cref="Exception">The state cannot be stored.</exception>
    public ByteString? Save(object state, bool evenIfUnchanged)
    {
        StoredDocument document = Write(state);
        bool isUnchanged = !evenIfUnchanged && document.Json == _asLoaded && LoadsAlikeAgain();

        const int Limit = StoredCodec.MaxValueBytes;
        int maxBytes = _asLoaded.Length <= Limit ? Limit : Math.Max(Limit, JsonEscapes.SizeOf(_asLoaded));

        // This also finds a change that the JSON does not show.
        ByteString json = _codec.FinishEscaped(document, maxBytes);
        return isUnchanged ? null : WithUnknownMembers(json);
    }

    private Exception WouldDrop(UnknownMember member) => _codec.Fail(
        CodecFailure.NotReadable,
        $"A change would drop the stored member '{member.Path}', which this build does not know. "
        + $"Finish the deployment, or put [RemovedMember(\"{member.Name}\")] on {member.Owner}.");

    /// <summary>Each document numbers its shared objects in its own way.</summary>
    private static bool HasSharedObjects(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => json.EnumerateArray().Any(HasSharedObjects),
        JsonValueKind.Object => json.EnumerateObject().Any(each =>
            each.Name is StoredObject.IdName or "$id" ? each.Value.GetRawText() != "0" : HasSharedObjects(each.Value)),
        _ => false,
    };

    private object Load(out ReadContext? reading)
    {
        reading = null;
        return _stored.IsEmpty ? Activator.CreateInstance(_codec.Type)! : _codec.Decode(_stored.Span, out reading, isByHand: false)!;
    }

    /// <summary>The sorted collections among the unknown members may rely on the stored trailer.</summary>
    private StoredDocument Write(object state) => _codec.Write(state, Unknown is [] ? 0 : _reading!.Trailer.StringOrder);

    /// <summary>An initial value such as <c>Guid.NewGuid()</c> must be stored once a handler has seen it.</summary>
    private bool LoadsAlikeAgain() => JsonEscapes.AreSame(StateStamp.Remove(_stored.Span), _asLoaded.Span) || Write(Load(out _)).Json == _asLoaded;

    private ByteString WithUnknownMembers(ByteString changed)
    {
        if (Unknown is [])
        {
            return changed;
        }

        var after = JsonElement.Parse(changed.Span);
        if (_codec.Root is not StoredObject)
        {
            throw WouldDrop(Unknown[0]);
        }

        var members = new OrderedDictionary<string, JsonElement>(
            after.EnumerateObject().Select(each => KeyValuePair.Create(each.Name, each.Value)), StringComparer.Ordinal);

        // Only a build with properties that compute needs the mark. It has marked the state, unless it was of an earlier release.
        bool isMarked = _reading!.OwnMembersEnd is not null || !_reading.IsPlain || OwnMembersMark.Find(changed.Span) is not null;
        string? lastOwn = isMarked ? members.Keys.LastOrDefault() : null;
        foreach (UnknownMember unknown in Unknown)
        {
            JsonElement? kept = unknown.Holder is null ? unknown.Value : UnchangedMember(unknown.Holder, after);
            bool isShared = kept is { } json && !_reading.IsPlain && HasSharedObjects(json);
            members[unknown.Holder ?? unknown.Name] = kept is null || isShared ? throw WouldDrop(unknown) : kept.Value;
        }

        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output))
        {
            writer.WriteStartObject();
            foreach ((string name, JsonElement value) in members)
            {
                writer.WritePropertyName(name);
                ReadOnlySpan<byte> json = JsonMarshal.GetRawUtf8Value(value);
                writer.WriteRawValue(name == lastOwn ? [.. json, OwnMembersMark.Tab] : json, skipInputValidation: true);
            }

            writer.WriteEndObject();
        }

        output.Write((_reading.IsPlain ? JsonTrailer.Of(changed.Span) : _reading.Trailer with { Form = JsonForm.Fields }).ToBytes());

        // A member that is kept for the sake of what is inside it must mean the same under the new trailer.
        bool hasNewForm = JsonTrailer.Of(output.WrittenSpan) != _reading.Trailer;
        if (hasNewForm && Nested is { } nested && Write(_codec.Decode(output.WrittenSpan)!).Json != changed)
        {
            throw WouldDrop(nested);
        }

        return ByteString.CopyFrom(output.WrittenSpan);
    }

    /// <summary>A nested object has no identity, so its unknown members survive only if the top-level member that holds it is unchanged.</summary>
    private JsonElement? UnchangedMember(string name, JsonElement after)
    {
        bool isUnchanged = !_reading!.WasMigrated && JsonElement.Parse(_asLoaded.Span).TryGetProperty(name, out JsonElement before)
            && after.TryGetProperty(name, out JsonElement current) && before.GetRawText() == current.GetRawText();
        return isUnchanged && JsonElement.Parse(_stored.Span).TryGetProperty(name, out JsonElement stored) ? stored : null;
    }
}
