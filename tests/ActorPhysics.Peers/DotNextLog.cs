using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace ActorPhysics.Peers;

/// <summary>
/// DotNext's write-ahead log, with a flush before a follower answers. As shipped, the leader flushes before it reports a commit,
/// but a follower answers first and flushes afterwards. No option changes that: FlushOnCommit and FlushInterval are obsolete and have no effect.
/// </summary>
internal sealed class DotNextLog(WriteAheadLog.Options options, IStateMachine machine) : WriteAheadLog(options, machine), IPersistentState
{
    // Followers append the leader's entries through this overload.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        await AppendAsync(entries, startIndex, skipCommitted, token);
        await FlushAsync(token);
    }
}
