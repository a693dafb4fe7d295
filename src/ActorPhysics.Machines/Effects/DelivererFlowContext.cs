using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Machines.Effects;

/// <summary>
/// Catches the exceptions of the <c>async void</c> methods of one delivery attempt. Each would end the process, and the next leader would repeat the
/// attempt. All code continues on the thread pool. Thread-safe. See docs/design/handlers.md.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class DelivererFlowContext : SynchronizationContext
{
    private static readonly AsyncLocal<DelivererFlowContext?> Ambient = new(OnThreadChangedDelivery);

    private readonly TaskCompletionSource _idle = new();
    private Task? _failure;

    // The deliverer itself, its async void methods, and the callbacks that are queued or running.
    private int _openWork = 1;

    /// <summary>Runs the deliverer, and waits for its <c>async void</c> methods. Those that outlast the limit do not change its result.</summary>
    internal static async Task<DeliveryResult> RunAsync(Func<Task<DeliveryResult>> deliver, CancellationToken limit)
    {
        var context = new DelivererFlowContext();
        DeliveryResult result = await Task.Run(Start, CancellationToken.None).WaitAsync(limit).ConfigureAwait(false);
        context.OperationCompleted();
        await context._idle.Task.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Volatile.Read(ref context._failure)?.Exception?.InnerException is { } fault)
        {
            ExceptionDispatchInfo.Throw(fault);
        }

        return result;

        Task<DeliveryResult> Start()
        {
            Ambient.Value = context;
            return deliver();
        }
    }

    public override SynchronizationContext CreateCopy() => this;

    public override void OperationStarted() => Interlocked.Increment(ref _openWork);

    public override void OperationCompleted()
    {
        if (Interlocked.Decrement(ref _openWork) == 0)
        {
            _idle.TrySetResult();
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        OperationStarted();
        base.Post(_ => Run(d, state), state: null);
    }

    /// <summary>Follows the deliverer through <c>Task.Run</c> and <c>ConfigureAwait(false)</c>. It must not throw.</summary>
    private static void OnThreadChangedDelivery(AsyncLocalValueChangedArgs<DelivererFlowContext?> change)
    {
        if (Current is DelivererFlowContext || (Current is null && TaskScheduler.Current == TaskScheduler.Default))
        {
            SetSynchronizationContext(change.CurrentValue);
        }
    }

    private void Run(SendOrPostCallback callback, object? state)
    {
        try
        {
            callback(state);
        }
        catch (Exception fault)
        {
            // As a task, a failure that comes too late for the attempt reaches TaskScheduler.UnobservedTaskException.
            _ = Interlocked.CompareExchange(ref _failure, Task.FromException(fault), comparand: null);
        }

        OperationCompleted();
    }
}
