using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>
/// Reads what this node's replicas have applied, without asking a quorum. An answer is committed but may be stale, so nothing may rest on it
/// alone. See docs/design/entity-transactions.md.
/// </summary>
internal static class ReplicaPeeks
{
    private const int MaxUnappliedEntries = 256;
    private const int MaxUnappliedBytes = 256 * 1024;

    /// <summary>Null if the replica does not own the key, or has any sign that its answer is outdated or soon will be. On its loop.</summary>
    public static byte[]? TryRead(ReplicaActor replica, EntityRequest query)
    {
        if (!IsFollowingLog(replica) || MayBeInUnappliedEntries(replica, query.Key.Span))
        {
            return null;
        }

        return replica.ReadState(state =>
        {
            using var answer = new PooledBuffer(maxBytes: Array.MaxLength);

            // Only a linearizable query heeds the locks of prepared transactions.
            QueryOutcome outcome = state.Query(EntityRequests.Encode(query), scope: null, answer, isLinearizable: true);
            return outcome == QueryOutcome.Answered ? answer.WrittenSpan.ToArray() : null;
        });
    }

    private static bool IsFollowingLog(ReplicaActor replica) =>
        replica is { IsStopped: false, Engine.Halt: null, KeepsState: true, HasCaughtUp: true, IsDiskFull: false }
        && replica.LeaderNode != default
        && replica.Engine.HeardCommitted <= replica.Engine.Log.End
        && replica.Progress.Applied.LeaderEpoch == replica.Epoch;

    /// <summary>It searches the bytes, since a false match only costs the confirmation.</summary>
    private static bool MayBeInUnappliedEntries(ReplicaActor replica, ReadOnlySpan<byte> key)
    {
        HistoryLog log = replica.Engine.Log;
        LogIndex applied = replica.Progress.Applied.Index;
        if (log.End.DistanceFrom(applied) > MaxUnappliedEntries)
        {
            return true;
        }

        long bytes = 0;
        for (LogIndex index = applied.Next; index <= log.End; index = index.Next)
        {
            if (!log.Holds(index) || log.NeedsLoad(index))
            {
                return true;
            }

            LogEntry entry = log[index];
            bytes += entry.SizeBytes;
            if (bytes > MaxUnappliedBytes || (entry is CommandEntry batch && batch.Commands.Span.IndexOf(key) >= 0))
            {
                return true;
            }
        }

        return false;
    }
}
