using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Entities.Crashes;

/// <summary>Shows in the file which work one thread runs. That thread creates it, and writes its record. The watcher writes its note.</summary>
internal sealed class ThreadSlot(ITraceFile file, int number)
{
    private readonly byte[] _record = new byte[SlotFormat.SlotBytes - SlotFormat.NoteBytes];

    // The innermost is the last, as for a handler in the transaction of a function.
    private readonly List<GuardedRun> _entered = [];
    private int _length;
    private long _allocatedBytes;
    private volatile uint _sequence;
    private volatile GuardedRun? _run;

    public Thread Owner { get; } = Thread.CurrentThread;

    public StackEnd Stack { get; } = StackEnd.OfThisThread();

    /// <summary>Whether the watcher has acted on the end of <see cref="Stack"/>.</summary>
    public bool HasWarned { get; set; }

    /// <summary>It changes after <see cref="Run"/>, so read it first. A note on a later run is then void.</summary>
    public uint Sequence => _sequence;

    public GuardedRun? Run => _run;

    /// <summary>The last exception that some work has thrown on this thread.</summary>
    public (Exception? Fault, Work Work) LastThrown { get; set; }

    public void Enter(GuardedRun run)
    {
        _entered.Add(run);
        Show(run);
    }

    public void Leave(GuardedRun run)
    {
        if (_entered.Remove(run))
        {
            Show(_entered is [.., var outer] ? outer : null);
        }
    }

    public void Note(uint sequence, Sign sign)
    {
        Span<byte> note = stackalloc byte[SlotFormat.NoteBytes];
        SlotFormat.WriteNote(note, sequence, sign);
        file.TryWrite(number * SlotFormat.SlotBytes, note);
    }

    private void Show(GuardedRun? run)
    {
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        _run?.OnAllocated(allocated - _allocatedBytes);
        _allocatedBytes = allocated;
        _run = run;
        _sequence++;
        int former = _length;
        _record.AsSpan(0, former).Clear();
        _length = run is null ? 0 : SlotFormat.WriteRecord(_record, _sequence, run.Work, run.Conduct.SignWhileBusy);
        file.TryWrite((number * SlotFormat.SlotBytes) + SlotFormat.NoteBytes, _record.AsSpan(0, Math.Max(former, _length)));
    }
}
