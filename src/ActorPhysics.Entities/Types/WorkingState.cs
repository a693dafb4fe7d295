using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Graphs;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>A state as it is stored, and in its kept form if that is known. See <see cref="Graph{T}"/>.</summary>
/// <param name="Bytes">Empty for an entity that does not exist.</param>
/// <param name="Items">Null if it has no collections.</param>
internal readonly record struct StoredState(ByteString Bytes, object? Kept = null, EntityItems? Items = null);

/// <summary>The state that one handler works on. It takes the quick way of <see cref="StateGraph"/> where it can.</summary>
internal sealed class WorkingState
{
    private readonly EntityType _type;
    private readonly string _id;
    private readonly bool _isShared;
    private GraphWalk? _objects;

    // Null while the quick way has sufficed.
    private LoadedState? _loaded;

    /// <exception cref="EntityException">The state cannot be read without a loss.</exception>
    /// <param name="isOnlyRead">Whether the handler is one of the <see cref="ReadingHandlers"/>.</param>
    public WorkingState(EntityType type, string id, StoredState stored, bool isOnlyRead = false)
    {
        _type = type;
        _id = id;
        Before = stored is { Kept: null, Bytes.IsEmpty: false }
            ? stored with { Kept = type.Graph?.TryRead(StateStamp.Remove(stored.Bytes.Span)) }
            : stored;
        _isShared = isOnlyRead && Before.Kept is not null && type.Graph!.Trusts(Before.Kept, Json);
        if (Before.Kept is { } kept && (_isShared ? kept : type.Graph!.TryCopy(kept, Json, out _objects)) is { } value)
        {
            Value = value;
            return;
        }

        Before = new StoredState(stored.Bytes);
        _objects = null;
        _loaded = type.Load(id, stored.Bytes);
        Value = _loaded.Value.Value;
    }

    public object Value { get; }

    public StoredState Before { get; }

    /// <summary>Returns what to store, or null if the state has not changed.</summary>
    /// <inheritdoc cref="LoadedState.Save"/>
    public StoredState? Save(object state, bool evenIfUnchanged)
    {
        if (_isShared)
        {
            return null;
        }

        if (Before.Kept is { } before && !evenIfUnchanged && _type.Graph!.TryKeep(state, before, ref _objects) is { } kept)
        {
            if (kept == before)
            {
                return null;
            }

            if (_type.Graph.TryWriteChecked(kept, state) is { } escaped && _type.Compact(escaped) is { Length: <= EntityRequests.MaxValueBytes } json)
            {
                return JsonEscapes.AreSame(json.Span, StateStamp.Remove(Before.Bytes.Span)) ? null : new StoredState(_type.WithStamp(json), kept);
            }
        }

        _loaded ??= _type.Load(_id, Before.Bytes);
        return _type.Save(_id, _loaded.Value, state, evenIfUnchanged) is { } changed ? new StoredState(changed) : null;
    }

    private ByteString Json() =>
        StateStamp.Remove(Before.Bytes.Span) is var json && json.Length == Before.Bytes.Length ? Before.Bytes : ByteString.CopyFrom(json);
}
