using System.Collections.Immutable;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Entities.Crashes;

/// <summary>Gives each thread that runs the application's code a slot in the file, for as long as it lives. Thread-safe.</summary>
internal sealed class ThreadSlots
{
    private readonly ITraceFile _file;
    private readonly Lock _gate = new();
    private readonly ThreadLocal<ThreadSlot?> _own;

    public ThreadSlots(ITraceFile file)
    {
        _file = file;
        _own = new ThreadLocal<ThreadSlot?>(Claim);
    }

    public ImmutableArray<ThreadSlot> All { get; private set; } = [];

    /// <summary>Null on a loop, which must never wait for the disk, and for a thread that has found all slots taken.</summary>
    public ThreadSlot? Own => Round.IsUsedOnThisThread ? null : _own.Value;

    public ThreadSlot? OwnIfClaimed => _own.IsValueCreated ? _own.Value : null;

    private ThreadSlot? Claim()
    {
        ThreadSlot slot;
        lock (_gate)
        {
            int free = All.TakeWhile(each => each.Owner.IsAlive).Count();
            if (free == SlotFormat.Slots - 1)
            {
                return null;
            }

            slot = new ThreadSlot(_file, number: free + 1);
            All = free < All.Length ? All.SetItem(free, slot) : All.Add(slot);
        }

        // The sequences begin anew, and must not meet the last note on an earlier thread.
        slot.Note(sequence: 0, Sign.Running);
        return slot;
    }
}
