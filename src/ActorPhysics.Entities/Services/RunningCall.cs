using ActorPhysics.Actors.Ports;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>The node's side of a <see cref="CallAttempt"/>. Every attempt at an entity's call has one, logged or not. Thread-safe.</summary>
/// <param name="item">As it was before the attempt.</param>
/// <param name="saveCheckpoint">Ends once the checkpoint is committed.</param>
/// <param name="report">Takes what a callback of a token throws.</param>
/// <param name="lane">The key under which its shard queues the item.</param>
internal sealed class RunningCall(
    EntityClient entities, OwedItem item, byte[] lane, Func<ByteString, Task> saveCheckpoint, Action<Exception> report)
    : IRunningCall
{
    private volatile bool _isCancelled;
    private volatile bool _hasListener;
    private volatile string? _abortReason;

    public EntityClient Entities => entities;

    public OwedItem Item => item;

    public byte[] Lane => lane;

    public CancellationToken Aborted => Abortion.Token;

    public string? AbortReason => _abortReason;

    public bool WasInterrupted => _isCancelled && _hasListener;

    /// <summary>The <see cref="ProgressSource.Run"/> under which the attempt reports progress; 0 until it does.</summary>
    public uint ProgressRun { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    // Neither has a timer, so neither needs to be disposed of.
    private CancellationTokenSource Abortion { get; } = new();

    private CancellationTokenSource Cancellation { get; } = new();

    /// <summary>Returns a token that fires when the entity cancels the call.</summary>
    public CancellationToken ListenForCancellation()
    {
        _hasListener = true;
        return Cancellation.Token;
    }

    public Task SaveCheckpointAsync(ByteString checkpoint) => saveCheckpoint(checkpoint);

    /// <summary>Call it on the loop.</summary>
    public void Cancel()
    {
        if (!_isCancelled)
        {
            _isCancelled = true;
            Fire(Cancellation);
        }
    }

    /// <summary>Call it on the loop.</summary>
    public void Abort(string reason)
    {
        if (_abortReason is null)
        {
            _abortReason = reason;
            Fire(Abortion);
        }
    }

    /// <summary>Runs work that may go on into the application's code, and so must leave the loop.</summary>
    public void Post(Action work) => entities.Caller.Runtime.Post(work);

    private void Fire(CancellationTokenSource source) => Post(() =>
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException fault)
        {
            report(fault);
        }
    });
}
