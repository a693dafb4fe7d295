using System.Data.Common;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Receivers;

/// <summary>Where a receiver remembers what it has heard and answered: the database that its own work changes too, so that both happen or neither.</summary>
public interface IReceiptStore
{
    /// <summary>Creates what is missing. Called once before anything else; harmless when it is there.</summary>
    Task PrepareAsync(CancellationToken cancellation);

    /// <summary>
    /// Begins a transaction about one key. Whoever asks for the same key meanwhile waits until it has ended.
    /// </summary>
    Task<IReceiptTransaction> BeginAsync(string source, string key, CancellationToken cancellation);
}

/// <summary>A transaction of a receiver. Disposed without a commit, it never was.</summary>
public interface IReceiptTransaction : IAsyncDisposable
{
    /// <summary>For the receiver's own work, which must use <see cref="Transaction"/>.</summary>
    DbConnection Connection { get; }

    DbTransaction Transaction { get; }

    /// <summary>The newest token of a group that was heard; null when none was.</summary>
    /// <param name="isHeld">Whether nobody may raise the fence before this transaction has ended.</param>
    Task<FencingToken?> ReadFenceAsync(GroupId group, bool isHeld, CancellationToken cancellation);

    /// <summary>Makes the token the newest one of its group, unless a newer one is known by now.</summary>
    Task RaiseFenceAsync(FencingToken token, CancellationToken cancellation);

    /// <summary>What was answered to the key; null when it is not known.</summary>
    Task<KeptAnswer?> FindAsync(CancellationToken cancellation);

    /// <summary>Answers to effects that were emitted at or before this time may have been forgotten.</summary>
    Task<LogTime> ReadForgottenAsync(CancellationToken cancellation);

    /// <summary>Removes the answer that <see cref="FindAsync"/> found. If a store cannot, it returns false and the answer is replayed.</summary>
    Task<bool> TryRemoveAsync(CancellationToken cancellation) => Task.FromResult(false);

    /// <summary>Runs the receiver's own work. A store overrides this to throw if the answer reports success for work that was rolled back.</summary>
    Task<EffectAnswer> RunWorkAsync(Func<Task<EffectAnswer>> work, CancellationToken cancellation) => work();

    Task KeepAsync(KeptAnswer answer, CancellationToken cancellation);

    /// <summary>Forgets the answers to effects that were emitted at or before this time, and remembers the time.</summary>
    Task ForgetAsync(LogTime through, CancellationToken cancellation);

    Task CommitAsync(CancellationToken cancellation);
}

/// <summary>An answer as it is kept.</summary>
/// <param name="BodyHash">SHA-256 of what was asked.</param>
public sealed record KeptAnswer(byte[] BodyHash, LogTime EmittedAt, EffectAnswer Answer);
