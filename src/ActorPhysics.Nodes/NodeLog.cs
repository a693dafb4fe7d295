using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes;

/// <summary>Every line that a node writes to its log.</summary>
internal static partial class NodeLog
{
    [LoggerMessage(1000, LogLevel.Information, "Node {Node} of cluster '{Cluster}' serves at {Address}; {Groups} groups, data in {Folder}")]
    public static partial void Started(ILogger logger, string node, string cluster, string address, int groups, string folder);

    [LoggerMessage(1001, LogLevel.Information, "Node {Node} is stopping: transferring leadership, then flushing")]
    public static partial void Stopping(ILogger logger, string node);

    [LoggerMessage(1002, LogLevel.Information, "Node {Node} has stopped")]
    public static partial void Stopped(ILogger logger, string node);

    [LoggerMessage(1003, LogLevel.Warning, "Recovery: {Notice}")]
    public static partial void Recovery(ILogger logger, string notice);

    [LoggerMessage(1004, LogLevel.Information, "Group '{Group}': {Role} in epoch {Epoch}, leader {Leader}: {Reason}")]
    public static partial void Role(ILogger logger, string group, string role, ulong epoch, string leader, string reason);

    [LoggerMessage(1005, LogLevel.Critical, "Node {Node} failed: {Reason}. Restart it to recover from disk")]
    public static partial void GaveUp(ILogger logger, string node, string reason);

    [LoggerMessage(1006, LogLevel.Error, "Group '{Group}' is out of service on this node: {Reason}")]
    public static partial void GroupStopped(ILogger logger, string group, string reason);

    [LoggerMessage(1019, LogLevel.Warning, "The replica of group '{Group}' ended and will be recovered again: {Reason}")]
    public static partial void ReplicaRestarts(ILogger logger, string group, string reason);

    [LoggerMessage(1110, LogLevel.Warning, "Group '{Group}' is back in service on this node: its replica was reopened")]
    public static partial void Reopened(ILogger logger, string group);

    [LoggerMessage(1111, LogLevel.Error, "Group '{Group}' needs a restart of this node, so the liveness probe fails: {Reason}")]
    public static partial void NeedsRestart(ILogger logger, string group, string reason);

    [LoggerMessage(1007, LogLevel.Warning, "Leadership of {Groups} groups was not handed over within {Timeout}")]
    public static partial void HandOverTimedOut(ILogger logger, int groups, TimeSpan timeout);

    [LoggerMessage(1008, LogLevel.Information, "Group '{Group}' uses configuration {Configuration}")]
    public static partial void Configuration(ILogger logger, string group, string configuration);

    [LoggerMessage(1009, LogLevel.Information, "Group '{Group}': {Replica} was assigned to this node")]
    public static partial void Hosted(ILogger logger, string group, string replica);

    [LoggerMessage(1031, LogLevel.Information, "Node {Node} is recovering: {Recovered} of {Groups} groups loaded")]
    public static partial void Recovering(ILogger logger, string node, int recovered, int groups);

    [LoggerMessage(1032, LogLevel.Information, "Node {Node} is starting: {Started} of {Groups} groups started; those with a leader are serving")]
    public static partial void Starting(ILogger logger, string node, int started, int groups);

    [LoggerMessage(1033, LogLevel.Information, "Node {Node} has started all of its {Groups} groups within {Seconds:0.0} s")]
    public static partial void AllStarted(ILogger logger, string node, int groups, double seconds);

    [LoggerMessage(1034, LogLevel.Debug, "Group '{Group}': {Role} in epoch {Epoch}, leader {Leader}: {Reason}")]
    public static partial void RoleOfMany(ILogger logger, string group, string role, ulong epoch, string leader, string reason);

    [LoggerMessage(1035, LogLevel.Warning, "Could not record that {Replicas} replicas have run: {Reason}. A later loss of the journal would look like a first start")]
    public static partial void RunsNotNoted(ILogger logger, int replicas, string reason);

    [LoggerMessage(1036, LogLevel.Warning, "Group '{Group}': a snapshot could not be written, read or deleted; retrying at the next snapshot")]
    public static partial void SnapshotFailed(ILogger logger, Exception fault, string group);

    [LoggerMessage(1050, LogLevel.Error, "Group '{Group}' ignores the replica on {Node}: {Reason}")]
    public static partial void PeerRejected(ILogger logger, string group, string node, string reason);

    [LoggerMessage(1091, LogLevel.Warning, "A split or merge of group {Group} waits, and is tried again every minute: {Reason}")]
    public static partial void HandoffRefused(ILogger logger, string group, string reason);

    [LoggerMessage(1051, LogLevel.Error, "Group '{Group}': {Replica} no longer votes: {Reason}. The node rejoins under a new replica id once the other members have a leader")]
    public static partial void ReplicaLost(ILogger logger, string group, string replica, string reason);

    [LoggerMessage(1010, LogLevel.Warning, "Could not record that {Replica} is retired: {Reason}. This node will learn it again after a restart")]
    public static partial void RetirementNotNoted(ILogger logger, string replica, string reason);

    [LoggerMessage(1011, LogLevel.Information, "Group '{Group}' was removed: {Reason}. Its local replica is stopped and its data deleted")]
    public static partial void GroupEnded(ILogger logger, string group, string reason);

    [LoggerMessage(1099, LogLevel.Warning, "The replica of group '{Group}' differs: {Description}. It goes on with its own state, because result-check.mode is warn")]
    public static partial void KeptDifference(ILogger logger, string group, string description);

    [LoggerMessage(1040, LogLevel.Information, "The halted replica of group '{Group}' applies its log again")]
    public static partial void GroupResumed(ILogger logger, string group);

    [LoggerMessage(1060, LogLevel.Warning, "Group '{Group}' stops without a final snapshot, so the next start replays its log after entry {Entry}: {Reason}")]
    public static partial void LeftToReplay(ILogger logger, string group, ulong entry, string reason);

    [LoggerMessage(1061, LogLevel.Warning, "The final snapshots were not finished within {Timeout} (snapshots.stop-timeout)")]
    public static partial void FinalSnapshotsTimedOut(ILogger logger, TimeSpan timeout);

    [LoggerMessage(1062, LogLevel.Warning, "A state machine's code has not returned. The data folder stays locked until it does, or the process ends")]
    public static partial void StopAbandoned(ILogger logger);

    [LoggerMessage(1012, LogLevel.Information, "The cluster has node {Node} ({Name}) at {Address}")]
    public static partial void NodeLearned(ILogger logger, string node, string name, string address);

    [LoggerMessage(1091, LogLevel.Information, "Node {Node} was removed from the cluster")]
    public static partial void NodeRemoved(ILogger logger, string node);

    [LoggerMessage(1013, LogLevel.Warning, "Node {Node} cannot be reached at '{Address}': {Reason}")]
    public static partial void AddressUnusable(ILogger logger, string node, string address, string reason);

    [LoggerMessage(1014, LogLevel.Warning, "Could not record the address of node {Node}: {Reason}. This node will learn it again after a restart")]
    public static partial void AddressNotNoted(ILogger logger, string node, string reason);

    [LoggerMessage(1015, LogLevel.Information, "The config group has not accepted this node's report yet: {Detail}")]
    public static partial void ReportNotTaken(ILogger logger, string detail);

    [LoggerMessage(1016, LogLevel.Warning, "Group '{Group}' is force-recovered from {Replica}, whose log ends at {Tail}: an operator accepted the loss of later entries")]
    public static partial void BegunAnew(ILogger logger, string group, string replica, string tail);

    [LoggerMessage(1017, LogLevel.Warning, "Group {Group} was force-recovered on another node; the local replica is retired and its data kept: {Recovery}")]
    public static partial void RecoveredElsewhere(ILogger logger, string group, string recovery);

    [LoggerMessage(1095, LogLevel.Warning, "Wrong clock: {Trouble}")]
    public static partial void ClockContradicted(ILogger logger, string trouble);

    [LoggerMessage(1096, LogLevel.Information, "The node goes by its own clock again")]
    public static partial void ClockAccepted(ILogger logger);

    [LoggerMessage(1090, LogLevel.Error, "Duplicate node id: a process at {Address} claims to be {Node}, which runs at {Known}. It is refused")]
    public static partial void DuplicateNode(ILogger logger, string node, string address, string known);

    [LoggerMessage(1018, LogLevel.Warning, "Node {Node} has not confirmed the forced recovery of group {Group}: {Detail}. Retrying")]
    public static partial void RecoveryNotHeard(ILogger logger, string node, string group, string detail);

    [LoggerMessage(1020, LogLevel.Warning, "{Peer} does not answer over its link, but through {Via}. Requests to it take that detour; replication does not")]
    public static partial void DetourBegun(ILogger logger, string peer, string via);

    [LoggerMessage(1021, LogLevel.Information, "{Peer} answers over its link again")]
    public static partial void DetourEnded(ILogger logger, string peer);

    [LoggerMessage(1022, LogLevel.Information, "Move {Change} of {Group} is given up: {Reason}")]
    public static partial void MoveGivenUp(ILogger logger, string change, string group, string reason);
}
