namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Lists items in the message of an exception.</summary>
internal static class ShortList
{
    private const int MaxLines = 20;

    /// <summary>Each item begins a new line.</summary>
    public static string Of<T>(IReadOnlyCollection<T> items) =>
        string.Concat(items.Take(MaxLines).Select(item => $"\n- {item}")) + (items.Count > MaxLines ? "\n- and more" : "");
}
