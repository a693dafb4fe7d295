namespace ActorPhysics.Core.Outbox;

/// <summary>
/// The types of entities whose messages an operator has paused. Each has a mark among the exceptions of
/// <see cref="PausedQueues"/>, whether or not all queues are paused.
/// </summary>
internal static class MessagePauses
{
    private const string Prefix = OwedQueues.Messages + "/";

    public static string MarkOf(string type) => Prefix + type;

    public static bool IsMark(string queue) => queue.StartsWith(Prefix, StringComparison.Ordinal);

    public static IEnumerable<string> TypesIn(PausedQueues paused) =>
        paused.Exceptions.Where(IsMark).Select(static mark => mark[Prefix.Length..]);
}
