using System.Runtime.InteropServices;
using ActorPhysics.Client;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <param name="EndedBefore">How many calls to its entity had ended when it began.</param>
/// <param name="Turn">Null if the call may be sent at once.</param>
/// <param name="IsRead">Whether it is expected only to read.</param>
/// <param name="MayRunLocally">Whether it is such a read, and would overtake no open change of its entity.</param>
internal readonly record struct OpenCall(
    ulong Sequence, long Began, long EndedBefore, TaskCompletionSource? Turn, bool IsRead, bool MayRunLocally);

/// <summary>Numbers one client's calls, and lets those wait for which their entity would have no room. Thread-safe.</summary>
internal sealed class OpenCalls(TimeProvider clock)
{
    /// <summary>As many as may wait at the entity.</summary>
    public const int MaxSent = 256;

    // A rate needs so many answers, so an entity that has fallen silent has none.
    private const int AnswersOfRate = 4;

    // Counted by entity, so that a stuck one makes no other keep its receipts.
    private readonly Dictionary<ByteString, Calls> _open = [];
    private ulong _lastSequence;

    /// <param name="timeout">Null if the call waits for its turn however long that will take.</param>
    /// <exception cref="OverloadedException">The entity would not answer it within the timeout.</exception>
    public OpenCall Add(ByteString key, bool isRead, TimeSpan? timeout = null)
    {
        long now = clock.GetTimestamp();
        lock (_open)
        {
            Calls open = CollectionsMarshal.GetValueRefOrAddDefault(_open, key, out _) ??= [];
            if (timeout is { } limit && open is [var oldest, ..] && open.Ended - oldest.EndedBefore is var answers
                && answers >= AnswersOfRate && clock.GetElapsedTime(oldest.Began, now) is var age
                && age > limit / 10 && age * open.Count / answers > limit * 0.8)
            {
                throw new OverloadedException("more calls wait for the entity than it can answer in time.", limit / 10);
            }

            bool mayRunLocally = isRead && open.TrueForAll(static each => each.IsRead);
            TaskCompletionSource? turn = open.Count < MaxSent ? null : new TaskCompletionSource();
            open.Add(new OpenCall(++_lastSequence, now, open.Ended, turn, isRead, mayRunLocally));
            return open[^1];
        }
    }

    /// <summary>No call to the entity up to this number is open. The caller must have one that is.</summary>
    public ulong CompletedThrough(ByteString key)
    {
        lock (_open)
        {
            return _open[key][0].Sequence - 1;
        }
    }

    public void Remove(ByteString key, OpenCall call)
    {
        TaskCompletionSource? next;
        lock (_open)
        {
            Calls open = _open[key];
            open.Remove(call);
            open.Ended++;
            next = open.Count >= MaxSent ? open[MaxSent - 1].Turn : null;
            if (open.Count == 0)
            {
                _open.Remove(key);
            }
        }

        next?.TrySetResult();
    }

    /// <summary>Those to one entity, oldest first.</summary>
    private sealed class Calls : List<OpenCall>
    {
        public long Ended { get; set; }
    }
}
