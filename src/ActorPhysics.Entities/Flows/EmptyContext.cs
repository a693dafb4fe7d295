namespace ActorPhysics.Entities.Flows;

/// <summary>Starts code as a node starts a handler: without the caller's async locals, such as its culture and its <c>HttpContext</c>.</summary>
internal static class EmptyContext
{
    private static readonly Lazy<ExecutionContext> Empty = new(CaptureOnNewThread);

    public static Task<T> RunAsync<T>(Func<Task<T>> code)
    {
        Task<T>? started = null;
        ExecutionContext.Run(Empty.Value, _ => started = code(), state: null);
        return started!;
    }

    /// <summary>.NET has no public name for the empty context.</summary>
    private static ExecutionContext CaptureOnNewThread()
    {
        ExecutionContext? captured = null;
        var thread = new Thread(() => captured = ExecutionContext.Capture());
        thread.UnsafeStart();
        thread.Join();
        return captured!;
    }
}
