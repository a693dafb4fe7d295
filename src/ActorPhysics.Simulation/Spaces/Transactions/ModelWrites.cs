using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>"First committer wins", as a group's trunk decides it. Tracking never expires here: clients that use it renew it far more often than once a minute.</summary>
internal sealed class ModelWrites(ModelGroup group)
{
    private readonly SortedDictionary<SpaceKey, LogTime> _written = [];
    private (KeyRange? Owned, HandoffId Outgoing, HandoffId Incoming, long ReceivedBytes) _handoffs;

    // Older snapshots are refused. Never while the group tracks no writes.
    private LogTime _since = LogTime.Never;

    public void Track() => _since = _since == LogTime.Never ? group.Time : _since;

    /// <summary>A rewind ends the tracking.</summary>
    public void Stop()
    {
        _since = LogTime.Never;
        _written.Clear();
    }

    /// <summary>Every step of a handoff ends the snapshots before it.</summary>
    public void NoteHandoffs()
    {
        var handoffs = (group.Owned, group.Outgoing, group.Incoming, group.ReceivedBytes);
        _since = handoffs != _handoffs && _since != LogTime.Never ? group.Time : _since;
        _handoffs = handoffs;
    }

    public void Record(ImmutableArray<SpaceKey> keys, LogTime committed)
    {
        foreach (SpaceKey key in keys)
        {
            _written[key] = LogTime.Max(committed, _written.GetValueOrDefault(key));
        }
    }

    /// <param name="snapshot"><c>default</c> for a serializable transaction.</param>
    public bool AreUnchangedSince(LogTime snapshot, ImmutableArray<SpaceKey> keys) =>
        snapshot == default || keys.IsEmpty || (_since <= snapshot && snapshot < group.Time && keys.All(key => _written.GetValueOrDefault(key) <= snapshot));
}
