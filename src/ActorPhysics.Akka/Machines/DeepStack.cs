namespace ActorPhysics.Akka.Machines;

/// <summary>Runs a deep recursion on a thread of its own, so that its outcome does not depend on the caller's stack.</summary>
internal static class DeepStack
{
    /// <summary>Any thread has room for so many levels of a serializer.</summary>
    public const int ShallowLevels = 100;

    // Only address space: pages are committed when they are used.
    private const int StackBytes = 128 * 1024 * 1024;

    public static T Run<T>(Func<T> work)
    {
        var outcome = new TaskCompletionSource<T>();
        var thread = new Thread(Complete, StackBytes) { IsBackground = true, Name = "deep-value" };
        thread.Start();
        thread.Join();
        return outcome.Task.GetAwaiter().GetResult();

        void Complete()
        {
            try
            {
                outcome.SetResult(work());
            }
            catch (Exception fault)
            {
                outcome.SetException(fault);
            }
        }
    }
}
