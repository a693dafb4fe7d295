using System.Collections.Immutable;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.History;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>The answer to <see cref="RequestKind.History"/>. Its size grows with the epochs of the log, not with its entries.</summary>
internal sealed class ReplicaHistory
{
    private readonly Protos.ReplicaHistory _message;

    private ReplicaHistory(Protos.ReplicaHistory message) => _message = message;

    public ReplicaId Replica => new(_message.Replica);

    /// <summary>The entry at the index that was asked for, if the replica holds one.</summary>
    public (Coordinate Coordinate, string Content)? Entry => _message.Entry is { Position: { } at } entry
        ? (new Coordinate(new GroupId(_message.Scope.Group), new ConfigEpoch(entry.ConfigEpoch), new LeaderEpoch(at.Epoch), new LogIndex(at.Index)), entry.Content)
        : null;

    public static byte[] EncodeQuery(LogIndex entry = default) => new Protos.HistoryQuery { Entry = entry.Value }.ToByteArray();

    /// <summary>Null if the query is malformed.</summary>
    public static LogIndex? DecodeQuery(ReadOnlySpan<byte> operation) =>
        GeneratedMessages.TryParse(Protos.HistoryQuery.Parser, operation, out Protos.HistoryQuery? query) ? new LogIndex(query.Entry) : null;

    public static byte[] Encode(LineReplica replica, HistoryLog log, LogIndex entry)
    {
        LineStatus status = replica.Status;
        var message = new Protos.ReplicaHistory
        {
            Scope = EvidenceMapping.ToScope(status.Group, status.Incarnation, status.ConfigEpoch),
            Replica = status.Replica.Value,
            TrimmedThrough = EvidenceMapping.ToMessage(log.Base),
            Committed = status.Boundaries.Committed.Value,
            Log = { log.StretchesAfter(log.Base.Index).Select(ToMessage) },
            Pruned = { log.Pruned.Select(ToMessage) },
            Entry = !log.Holds(entry) ? null : new()
            {
                Position = EvidenceMapping.ToMessage(log[entry].Position),
                ConfigEpoch = new EntryEpochs(log, replica.Configurations, entry.Previous).At(entry).Value,
                Content = ContentOf(log[entry]),
            },
        };
        if (replica.LatestCommit is { } commit && replica.Configurations.Find(commit.ConfigEpoch, log.End) is { } configuration)
        {
            (message.Commit, message.CommitConfiguration) = (EvidenceMapping.ToMessage(commit.Evidence), ConfigurationMapping.ToMessage(configuration));
        }

        return message.ToByteArray();
    }

    /// <summary>Null if the answer is malformed.</summary>
    public static ReplicaHistory? Decode(ReadOnlySpan<byte> result) =>
        GeneratedMessages.TryParse(Protos.ReplicaHistory.Parser, result, out Protos.ReplicaHistory? message) && message.Scope is not null ? new ReplicaHistory(message) : null;

    /// <summary>Leaves out the replicas that a forced recovery has superseded: their logs are not part of the group's history any more.</summary>
    public static ImmutableArray<ReplicaHistory> Current(IReadOnlyCollection<ReplicaHistory> histories)
    {
        ulong? newest = histories.MaxBy(history => history._message.Scope.ConfigEpoch)?._message.Scope.Incarnation;
        return [.. histories.Where(history => history._message.Scope.Incarnation == newest)];
    }

    public static HistoryTree TreeOf(GroupId group, IReadOnlyCollection<ReplicaHistory> histories) =>
        HistoryTree.Build(group, Current(histories).SelectMany(history => history.Sightings()));

    /// <summary>The replica's newest commit certificate, checked again here; null if it has none or the evidence does not hold.</summary>
    public CommitCertificate? ProveCommit() =>
        EvidenceMapping.FromMessage(_message.Commit) is { } evidence && ConfigurationMapping.TryFromMessage(_message.CommitConfiguration, out GroupConfiguration? configuration, out _)
            ? CommitCertificate.TryProve(evidence, configuration)
            : null;

    private IEnumerable<Sighting> Sightings() =>
    [
        new TrimSeen(Replica, EvidenceMapping.FromMessage(_message.TrimmedThrough)),
        .. _message.Log.Select(held => new EntriesSeen(Replica, EvidenceMapping.FromMessage(held.Parent), EvidenceMapping.FromMessage(held.Last))),
        .. _message.Pruned.Select(gone => new PrunedEntriesSeen(Replica, EvidenceMapping.FromMessage(gone.Parent), EvidenceMapping.FromMessage(gone.Last))),
        new OwnTrunkSeen(Replica, new LogIndex(_message.Committed)),
    ];

    private static Protos.ReplicaHistory.Types.Stretch ToMessage(LogStretch stretch) =>
        new() { Parent = EvidenceMapping.ToMessage(stretch.Parent), Last = EvidenceMapping.ToMessage(stretch.Last) };

    private static string ContentOf(LogEntry entry) => entry switch
    {
        CommandEntry batch => $"{batch.CommandCount} {(batch.CommandCount == 1 ? "command" : "commands")}, {batch.Commands.Length} bytes",
        ConfigurationEntry => "a membership change",
        _ => "no commands",
    };
}
