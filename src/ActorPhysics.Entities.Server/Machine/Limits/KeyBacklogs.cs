using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Limits;

/// <summary>
/// Counts a queue's pending calls by their keys, in a count-min sketch. That has a fixed size and names no key, and a handoff can add two of them.
/// Invariant: a queue has a sketch exactly while it holds a call with a key.
/// </summary>
internal static class KeyBacklogs
{
    // These decide replicated state, so they cannot change.
    private const int Rows = 8;
    private const int Columns = 32;

    /// <summary>At least the number of pending calls with this key. The empty key stands for all calls without one.</summary>
    public static long Of(QueueRow queue, string key)
    {
        if (key.Length == 0)
        {
            return queue.Pending - WithKeys(queue);
        }

        return queue.KeyCounts.Count == 0 ? 0 : CellsOf(queue, key).Min(cell => queue.KeyCounts[cell]);
    }

    /// <summary>At least the number of pending calls of any one key.</summary>
    public static long Longest(QueueRow queue) =>
        Math.Max(Of(queue, key: ""), queue.KeyCounts.Chunk(Columns).Select(row => row.Max()).DefaultIfEmpty().Min());

    public static void Count(QueueRow queue, string key, int change)
    {
        if (key.Length == 0)
        {
            return;
        }

        foreach (int cell in CellsOf(queue, key))
        {
            AddTo(queue, cell, change);
        }

        if (WithKeys(queue) == 0)
        {
            queue.KeyCounts.Clear();
        }
    }

    public static void Add(QueueRow queue, QueueRow added)
    {
        for (int cell = 0; cell < added.KeyCounts.Count; cell++)
        {
            AddTo(queue, cell, added.KeyCounts[cell]);
        }
    }

    private static long WithKeys(QueueRow queue) => queue.KeyCounts.Take(Columns).Sum();

    private static void AddTo(QueueRow queue, int cell, long change)
    {
        if (queue.KeyCounts.Count == 0)
        {
            queue.KeyCounts.Add(new long[Rows * Columns]);
        }

        queue.KeyCounts[cell] += change;
    }

    private static IEnumerable<int> CellsOf(QueueRow queue, string key)
    {
        ulong hash = GateMessages.GateOf(queue.Name, key);
        return Enumerable.Range(0, Rows).Select(row => (row * Columns) + (int)((hash >> (8 * row)) % Columns));
    }
}
