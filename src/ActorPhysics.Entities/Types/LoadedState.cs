using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Machines.Json;
using ActorPhysics.Wire.Machines.Json.Members;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>
/// A stored state as this build reads it. Members that the build does not know are kept. If it also misses members, that may be a rename, and it refuses.
/// </summary>
internal readonly struct LoadedState
{
    private readonly EntityType _type;
    private readonly ByteString _stored;
    private readonly UnreadMember[] _unknown;

    /// <param name="stored">Empty for an entity that does not exist.</param>
    /// <exception cref="EntityException">The state cannot be read without a loss.</exception>
    public LoadedState(EntityType type, ByteString stored)
    {
        (_type, _stored) = (type, stored);
        (Value, AsLoaded) = Load(type, stored);
        _unknown = stored.IsEmpty || AsLoaded == stored ? [] : UnknownMembers(_type.StateCodec, stored, AsLoaded);
    }

    public object Value { get; }

    /// <summary>This build's JSON of the state before any handler ran.</summary>
    public ByteString AsLoaded { get; }

    /// <summary>Returns what to store, or null if the state has not changed.</summary>
    /// <exception cref="EntityException">The state cannot be stored.</exception>
    public ByteString? Save(object state)
    {
        ByteString changed = _type.StateCodec.Encode(state, Math.Max(AsLoaded.Length, EntityRequests.MaxValueBytes));

        // An initial value such as Guid.NewGuid() must be stored once a handler has seen it.
        bool isUnchanged = changed == AsLoaded && (changed == _stored || changed == Load(_type, _stored).Json);
        return isUnchanged ? null : _unknown is [] ? changed : WithUnknownMembers(changed);
    }

    private static (object Value, ByteString Json) Load(EntityType type, ByteString stored)
    {
        object value = stored.IsEmpty ? Activator.CreateInstance(type.State)! : type.StateCodec.Decode(stored.Span)!;
        return (value, type.StateCodec.Encode(value, maxBytes: int.MaxValue));
    }

    private static UnreadMember[] UnknownMembers(ValueCodec codec, ByteString stored, ByteString asLoaded)
    {
        // A member without a setter is not lost if it has the same value again.
        IReadOnlyList<UnreadMember> rebuilt = UnreadIn(codec, asLoaded);
        UnreadMember[] unread = [.. UnreadIn(codec, stored).Where(each => !rebuilt.Any(same => same.Path == each.Path && same.Checksum == each.Checksum))];
        var missing = new MissingMemberWalk(new(stored.Memory));
        missing.Run(codec.LayoutOf(JsonTrailer.Of(stored.Span).Form));
        if (unread is [var lost, ..] && missing.First is { } absent)
        {
            throw new EntityException(
                EntityFailure.IncompatibleState,
                $"The stored state has '{lost.Path}', which this build does not read, and lacks '{absent}'. "
                + $"Put [FormerName(\"{lost.Name}\")] on the member if it was renamed, or [RemovedMember(\"{lost.Name}\")] on {lost.Owner.Name} to drop it.");
        }

        return Array.FindAll(unread, each => each.Namesake is null);
    }

    private static IReadOnlyList<UnreadMember> UnreadIn(ValueCodec codec, ByteString json)
    {
        var walk = new ReadingWalk(new(json.Memory));
        walk.Run(codec.LayoutOf(JsonTrailer.Of(json.Span).Form));
        return walk.Unread;
    }

    private static EntityException WouldDrop(UnreadMember member) => new(
        EntityFailure.IncompatibleState,
        $"This change would drop the stored member '{member.Path}', which this build does not know. "
        + $"Finish the deployment, or put [RemovedMember(\"{member.Name}\")] on {member.Owner.Name}.");

    /// <summary>A nested object has no identity, so its unknown members survive only if the top-level member that holds it is unchanged.</summary>
    private ByteString WithUnknownMembers(ByteString changed)
    {
        (JsonElement stored, JsonElement before, JsonElement after) = (JsonElement.Parse(_stored.Span), JsonElement.Parse(AsLoaded.Span), JsonElement.Parse(changed.Span));
        JsonTrailer trailer = JsonTrailer.Of(changed.Span);

        // Shared objects are numbered, and the two documents number them differently.
        if (after.ValueKind != JsonValueKind.Object || trailer != JsonTrailer.Of(_stored.Span) || _stored.Span.IndexOf("\"#\":"u8) >= 0)
        {
            throw WouldDrop(_unknown[0]);
        }

        var members = new OrderedDictionary<string, JsonElement>(after.EnumerateObject().Select(each => KeyValuePair.Create(each.Name, each.Value)), StringComparer.Ordinal);
        foreach (UnreadMember unknown in _unknown)
        {
            bool isTopLevel = unknown.Path == unknown.Name;
            string name = isTopLevel ? unknown.Name : unknown.Path.Split('.', '[')[0];
            bool isUntouched = isTopLevel || (before.TryGetProperty(name, out JsonElement old) && after.TryGetProperty(name, out JsonElement current) && old.GetRawText() == current.GetRawText());
            members[name] = isUntouched && stored.TryGetProperty(name, out JsonElement kept) ? kept : throw WouldDrop(unknown);
        }

        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json))
        {
            writer.WriteStartObject();
            foreach ((string name, JsonElement value) in members)
            {
                writer.WritePropertyName(name);
                writer.WriteRawValue(JsonMarshal.GetRawUtf8Value(value), skipInputValidation: true);
            }

            writer.WriteEndObject();
        }

        json.Write(trailer.ToBytes());
        return ByteString.CopyFrom(json.WrittenSpan);
    }

    /// <summary>Finds a member of this build that a document is older than.</summary>
    private sealed class MissingMemberWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
    {
        public string? First { get; private set; }

        protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
        {
            // The form with fields also has the members without a public setter, which a plain document may be older than.
            string?[] stored = [.. members.ToArray().Select(each => each.Member?.Name)];
            First ??= layout.WithFields.Members.FirstOrDefault(each => each is { IsRead: true, IsAlwaysWritten: true } && !stored.Contains(each.Name, StringComparer.Ordinal)) is { } absent
                ? PathOf(absent.Name)
                : null;
        }
    }
}
