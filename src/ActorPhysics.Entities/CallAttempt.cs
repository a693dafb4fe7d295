using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>One attempt at an entity's call, as the destination's function sees it. Thread-safe. See docs/guide/entities-long-calls.md.</summary>
public sealed class CallAttempt
{
    private const int MaxCheckpointBytes = 16 * 1024;

    private readonly bool _isOfTest;
    private volatile ByteString _checkpoint = ByteString.Empty;

    /// <summary>Creates an attempt for a unit test of a function. It keeps its checkpoint in memory.</summary>
    public CallAttempt() => _isOfTest = true;

    internal CallAttempt(EffectDelivery delivery, CancellationToken cancellation)
    {
        IdempotencyKey = delivery.Key;
        Number = (int)delivery.Attempt;
        Cancellation = cancellation;
        Running = delivery.Call as RunningCall;
        if (Running?.Item is { } item)
        {
            string[] key = item.Call.Key.ToStringUtf8().Split('/', 2);
            EntityType = key[0];
            EntityId = key[1];
            Name = StepTags.IsGivenName(item.Name) ? item.Name : null;
            Entities = Running.Entities;
            _checkpoint = item.Checkpoint;
        }
    }

    /// <summary>The same in every attempt at the call.</summary>
    public string IdempotencyKey { get; init; } = "";

    /// <summary>Counts from 1. Unless the destination logs its attempts, a new leader may repeat a number.</summary>
    public int Number { get; init; } = 1;

    /// <summary>Fires when the call is cancelled, when the attempt's time is up, and when its node can no longer wait for it.</summary>
    public CancellationToken Cancellation { get; init; }

    /// <summary>The name under which the calling entity is registered. Empty for the effect of a state machine.</summary>
    public string EntityType { get; init; } = "";

    /// <summary>The id of the calling entity. Empty for the effect of a state machine.</summary>
    public string EntityId { get; init; } = "";

    /// <summary>The call's <see cref="CallOptions.Name"/>.</summary>
    public string? Name { get; init; }

    /// <summary>The node's client, with which the function can read what its request does not hold.</summary>
    /// <exception cref="InvalidOperationException">No entity has made the call, and no test has set a client.</exception>
    public EntityClient Entities
    {
        get => field ?? throw new InvalidOperationException("No entity has made this call. In a test, set CallAttempt.Entities.");
        init;
    }

    /// <summary>Null in a unit test, and for the effect of a state machine.</summary>
    internal RunningCall? Running { get; }

    /// <summary>Null if nobody can read what the attempt reports.</summary>
    internal ProgressReporter? Progress { get; init; }

    /// <summary>
    /// Shows a piece of up to 64 KiB of JSON to those who follow the entity's progress. It never waits, and stores nothing. A piece that comes after
    /// the function's end is dropped. See docs/guide/entities-progress.md.
    /// </summary>
    /// <exception cref="EntityException">The piece is too large, or cannot be JSON.</exception>
    public void Report<T>(T piece)
    {
        byte[] line = PieceJson.ToLine(piece);
        Progress?.Add(line);
    }

    /// <summary>Returns what this attempt or an earlier one has saved last, or <c>default</c> if none has.</summary>
    /// <exception cref="EntityException">The checkpoint cannot be read as this type.</exception>
    public T? ReadCheckpoint<T>()
    {
        ByteString stored = _checkpoint;
        KeyScope.Current?.Checkpoint = stored;
        return stored.IsEmpty ? default : (T?)ValueCodec.Of(typeof(T), JsonRole.Reply).Decode(stored.Span);
    }

    /// <summary>Stores a value of up to 16 KiB for later attempts at this call, and returns once it is committed.</summary>
    /// <exception cref="EntityException">The value is too large or cannot be stored. The former checkpoint stays.</exception>
    /// <exception cref="OperationCanceledException">The attempt is over, or its node is cut off.</exception>
    /// <exception cref="NotSupportedException">No entity has made the call.</exception>
    public async Task SaveCheckpointAsync<T>(T value)
    {
        ByteString stored = ValueCodec.Of(LibraryConverters.NamingBaseOf(typeof(T)), JsonRole.Reply).Encode(value);
        if (stored.Length > MaxCheckpointBytes)
        {
            throw new EntityException(EntityFailure.TooLarge, $"The checkpoint has {stored.Length} bytes, and the limit is {MaxCheckpointBytes}.");
        }

        if (!_isOfTest)
        {
            RunningCall call = Running ?? throw new NotSupportedException("Only the call of an entity can have a checkpoint.");
            await call.SaveCheckpointAsync(stored).ConfigureAwait(false);
        }

        _checkpoint = stored;
        KeyScope.Current?.Checkpoint = stored;
    }
}
