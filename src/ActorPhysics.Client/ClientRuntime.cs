using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Client;

/// <summary>
/// The client's port for scheduling and randomness. The simulator replaces it to run the client on one thread, so the core and transactions must not
/// reach the thread pool in any other way: no <c>Task.Run</c>, <c>CancelAsync</c> or <c>RunContinuationsAsynchronously</c>.
/// </summary>
internal class ClientRuntime
{
    public static ClientRuntime Default { get; } = new();

    /// <summary>Whether all code must stay on one thread, that of the application too.</summary>
    public virtual bool IsSimulated => false;

    /// <summary>Runs work later, outside the caller's locks.</summary>
    public virtual void Post(Action work) => ThreadPool.UnsafeQueueUserWorkItem(static work => work(), work, preferLocal: false);

    /// <summary>Random bits for session nonces and transaction ids, which must differ between clients.</summary>
    public virtual ulong NextId() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>A number from 0 to 1.</summary>
    public virtual double NextJitter() => Random.Shared.NextDouble();

    /// <summary>Signs a batch for a Byzantine group. ECDSA draws random numbers.</summary>
    public virtual SignedRequest Sign(GroupCredentials credentials, LogTime now, byte[] batch) =>
        credentials.PublicKeys.Rules.SignRequest(GroupKeys.FingerprintOf(credentials.SigningKey.PublicKey), now, batch, credentials.SigningKey);

    public virtual Task DelayAsync(TimeSpan delay, TimeProvider clock, CancellationToken cancellation) => Task.Delay(delay, clock, cancellation);

    public virtual Task CancelAsync(CancellationTokenSource source) => source.CancelAsync();

    /// <summary>Continues an async method through <see cref="Post"/>.</summary>
    public YieldAwaiter Yield() => new(this);

    internal readonly struct YieldAwaiter(ClientRuntime runtime) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public YieldAwaiter GetAwaiter() => this;

        public void OnCompleted(Action continuation) => runtime.Post(continuation);

        public void GetResult()
        {
        }
    }
}
