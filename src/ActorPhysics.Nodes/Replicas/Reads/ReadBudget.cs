using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas.Reads;

/// <summary>
/// How long a replica may evaluate reads before it lets its loop send heartbeats and serve others. Scans have a budget of their own, so that reads
/// of single keys do not wait behind them. See docs/design/overload.md.
/// </summary>
internal sealed class ReadBudget(ReplicaActor replica, IEventLoop loop, WaitMeter? waits) : ILoopWork
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(4);

    private TimeSpan _spentOnScans;
    private TimeSpan _spentOnKeys;
    private bool _isYielding;
    private bool _hasYielded;

    /// <param name="scope">The range that a scan names; null for any other read.</param>
    public bool IsSpent(KeyRange? scope) => SpentOn(scope) >= Slice;

    public void Charge(KeyRange? scope, TimeSpan time)
    {
        SpentOn(scope) += time;
        if (IsSpent(scope) && !_isYielding)
        {
            _isYielding = true;
            loop.PostAfterOutput(this);
        }
    }

    /// <summary>A read has waited so long for a slice.</summary>
    public void NoteWait(TimeSpan wait) => waits?.Note(wait);

    /// <summary>Begins a new slice, if the loop has had its turn since the last one ran out.</summary>
    public bool TryRenew()
    {
        if (!_hasYielded)
        {
            return false;
        }

        _hasYielded = false;
        _isYielding = false;
        _spentOnScans = TimeSpan.Zero;
        _spentOnKeys = TimeSpan.Zero;
        return true;
    }

    void ILoopWork.RunOnLoop()
    {
        _hasYielded = true;
        if (!replica.IsStopped)
        {
            replica.Wake();
        }
    }

    private ref TimeSpan SpentOn(KeyRange? scope) => ref scope is null ? ref _spentOnKeys : ref _spentOnScans;
}
