namespace ActorPhysics.Entities.Flows;

/// <summary>Replaces the thread's synchronization context until it is disposed.</summary>
internal readonly ref struct ContextScope : IDisposable
{
    private readonly SynchronizationContext? _outer;

    public ContextScope(SynchronizationContext? context)
    {
        _outer = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(context);
    }

    /// <summary>For our own locks and continuations. A <see cref="FlowContext"/> would intercept the former, and send the latter away.</summary>
    public static ContextScope None() => new(context: null);

    public void Dispose() => SynchronizationContext.SetSynchronizationContext(_outer);
}
