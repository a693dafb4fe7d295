using System.Runtime.InteropServices;
using ActorPhysics.Client.Overload;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <param name="Turn">Null if the call may be sent at once.</param>
/// <param name="IsRead">Whether it is expected only to read.</param>
/// <param name="MayRunLocally">Whether it is such a read, and would overtake no open change of its entity.</param>
internal readonly record struct OpenCall(ulong Sequence, long Began, TaskCompletionSource? Turn, bool IsRead, bool MayRunLocally);

/// <summary>Numbers one client's calls, and lets those wait for which their entity would have no room. Thread-safe.</summary>
internal sealed class OpenCalls(TimeProvider clock)
{
    /// <summary>As many as may wait at the entity.</summary>
    public const int MaxSent = 256;

    // An entity is crowded if it has so many open calls, they are this part of all that are open, and the oldest has this age.
    private const int CrowdCalls = 4;
    private const int CrowdPart = 32;
    private static readonly TimeSpan CrowdAge = TimeSpan.FromMilliseconds(125);

    // Oldest first. Counted by entity, so that a stuck one makes no other keep its receipts.
    private readonly Dictionary<ByteString, List<OpenCall>> _open = [];
    private ulong _lastSequence;
    private int _count;

    public OpenCall Add(ByteString key, bool isRead)
    {
        long now = clock.GetTimestamp();
        OpenCall call;
        bool isCrowded;
        lock (_open)
        {
            List<OpenCall> open = CollectionsMarshal.GetValueRefOrAddDefault(_open, key, out _) ??= [];
            bool mayRunLocally = isRead && open.TrueForAll(static each => each.IsRead);
            call = new OpenCall(++_lastSequence, now, open.Count < MaxSent ? null : new TaskCompletionSource(), isRead, mayRunLocally);
            open.Add(call);
            _count++;
            isCrowded = open.Count >= CrowdCalls && open.Count * CrowdPart >= _count && clock.GetElapsedTime(open[0].Began, now) >= CrowdAge;
        }

        if (isCrowded)
        {
            CallWatch.Current?.OnCrowd(key.ToStringUtf8());
        }

        return call;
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
            List<OpenCall> open = _open[key];
            open.Remove(call);
            _count--;
            next = open.Count >= MaxSent ? open[MaxSent - 1].Turn : null;
            if (open.Count == 0)
            {
                _open.Remove(key);
            }
        }

        next?.TrySetResult();
    }
}
