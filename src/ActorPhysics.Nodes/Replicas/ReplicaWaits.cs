using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// Counts for how many samples in a row a replica has waited for the same sync, read and entry. It reads no clock, so a pause of the whole process
/// does not look like a disk that hangs. Used where the replica may be touched.
/// </summary>
internal sealed class ReplicaWaits(ReplicaEngine engine, JournalRecordLog log, Prefetcher? prefetcher)
{
    private Streak _sync;
    private Streak _read;
    private Streak _apply;

    // A follower may have reasons of the protocol not to apply what is committed.
    private bool OwesApply => engine.Halt is null
        && (engine.HasToApply || (engine.Role == LineRole.Leader && engine.Boundaries.Applied < engine.Boundaries.Committed));

    public (int Sync, int Read, int Apply) Sample() => (
        _sync.Observe(log.OldestOpen?.Value),
        _read.Observe(prefetcher?.OldestOpen),
        _apply.Observe(OwesApply ? engine.Boundaries.Applied.Value : null));

    private struct Streak
    {
        private ulong? _awaited;
        private int _repeats;

        public int Observe(ulong? awaited)
        {
            _repeats = awaited is not null && awaited == _awaited ? _repeats + 1 : 0;
            _awaited = awaited;
            return _repeats;
        }
    }
}
