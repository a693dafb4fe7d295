using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>Answers one request of the archiver for a group's committed entries. Any replica that has applied them can. Used on the loop.</summary>
internal sealed class LogExport(NodeCore node, IOrderAsker asker, LogMark after, LogIndex through)
{
    // Larger arrays would cause full garbage collections on every node that they pass. Only a long log needs them, to save round trips.
    private const int UsualChunkBytes = 64 * 1024;
    private const int MaxChunkBytes = 512 * 1024;
    private const int WantedChunks = 64;
    private const int MaxChunkEntries = 4096;

    private LogIndex First => after.Index.Next;

    /// <summary>See <see cref="LogMark.EntryHash"/>.</summary>
    public static ulong HashAt(HistoryLog log, LogIndex index)
    {
        if (!log.Holds(index) || log.NeedsLoad(index))
        {
            return 0;
        }

        return HashOf(Encode(log[index], default));
    }

    /// <inheritdoc cref="HashAt"/>
    public static ulong HashOf(ArchivedLog.Types.Entry entry) =>
        entry.HasCommands ? XxHash3.HashToUInt64(entry.Commands.Span, (long)(entry.TimeMs ^ entry.LeaderEpoch)) : entry.LeaderEpoch;

    public void Answer()
    {
        if (Find() is not { Actor: { } replica } group)
        {
            return;
        }

        HistoryLog log = replica.Engine.Log;
        if (after.EntryHash != 0 && HashAt(log, after.Index) is not 0 and var hash && hash != after.EntryHash)
        {
            Refuse("has another history than the archive");
        }
        else if (log.NeedsLoad(First) && log.Pages!.EvictedAt(First) is { } page)
        {
            LogEntry[] loaded = [];
            node.Ports.Pool.Start(new BlockingJob(() => loaded = replica.Pager!.Reader.Read(page), fault => OnLoaded(loaded, fault)), node.Loop);
        }
        else
        {
            Send(group, log.Slice(First, MaxChunkEntries, ChunkBytesOf(log)));
        }
    }

    private static ArchivedLog.Types.Entry Encode(LogEntry entry, ConfigEpoch epoch)
    {
        var encoded = new ArchivedLog.Types.Entry
        {
            ConfigEpoch = epoch.Value,
            LeaderEpoch = entry.Position.Epoch.Value,
            Index = entry.Position.Index.Value,
        };
        if (entry is CommandEntry batch)
        {
            encoded.TimeMs = batch.Time.UnixMilliseconds;
            encoded.Commands = UnsafeByteOperations.UnsafeWrap(batch.Commands);
        }

        return encoded;
    }

    private int ChunkBytesOf(HistoryLog log)
    {
        long wanted = log.RetainedBytes / (long)log.End.DistanceFrom(log.Base.Index) * (long)through.DistanceFrom(after.Index);
        return Math.Min(wanted / WantedChunks > UsualChunkBytes ? MaxChunkBytes : UsualChunkBytes, node.Options.Limits.MaxCommandBytes / 2);
    }

    /// <summary>Null, after an answer, unless the local replica has the first entry.</summary>
    private HostedGroup? Find()
    {
        HostedGroup? group = node.Replicas.Find(after.Group);
        if (group?.Actor is not { IsStopped: false, KeepsState: true } replica || replica.Configurations.Newest.Incarnation != after.Incarnation
            || replica.Boundaries.Applied < First || through < First)
        {
            asker.Answer(ResponseOutcome.Unavailable, $"{node.Id} has not applied entry {First.Value}");
            return null;
        }

        if (!replica.Engine.Log.Holds(First))
        {
            Refuse(ArchiveGap.TrimmedLog, isLocal: true);
            return null;
        }

        return group;
    }

    private void OnLoaded(LogEntry[] page, Exception? fault)
    {
        if (Find() is not { } group)
        {
            return;
        }

        if (fault is null)
        {
            Send(group, page.Where(entry => entry.Position.Index >= First));
        }
        else
        {
            Refuse($"cannot read its log: {fault.Message}", isLocal: true);
        }
    }

    private void Send(HostedGroup group, IEnumerable<LogEntry> entries)
    {
        ReplicaActor replica = group.Actor!;
        LogIndex last = LogIndex.Min(through, replica.Boundaries.Applied);
        var answer = new ArchivedLog { Group = after.Group.Value };
        int chunkBytes = ChunkBytesOf(replica.Engine.Log);
        var epochs = new EntryEpochs(replica.Engine.Log, replica.Configurations, after.Index);
        long bytes = 0;
        foreach (LogEntry entry in entries.TakeWhile(entry => entry.Position.Index <= last))
        {
            bytes += entry.SizeBytes;
            if (answer.Entries.Count > 0 && bytes > chunkBytes)
            {
                break;
            }

            // Such an order changes what earlier entries have done, so replaying them in order would not give the state.
            if (entry is CommandEntry batch && QuarantineIndex.IsOrder(batch))
            {
                Refuse("had a command quarantined, or a state accepted");
                return;
            }

            if (after.Index == LogIndex.Zero && answer.Entries.Count == 0)
            {
                answer.BirthState = BirthStateOf(group.Settings, (entry as BarrierEntry)?.Sessions ?? group.Settings.Sessions);
            }

            answer.Entries.Add(Encode(entry, epochs.At(entry.Position.Index)));
        }

        if (answer.BirthState.IsEmpty && after.Index == LogIndex.Zero)
        {
            Refuse("is new, and its first state cannot be captured");
            return;
        }

        answer.EntryHash = through == First && answer.Entries is [var only] ? HashOf(only) : 0;
        asker.Answer(answer.ToByteArray());
    }

    /// <summary>A new group needs no base: a shard gets the keys of a split through its log. Empty if the application's machine throws.</summary>
    private ByteString BirthStateOf(ReplicaSettings settings, SessionLimits sessions)
    {
        try
        {
            StateMachineDefinition inMemory = node.Machines.Find(settings.Machine.Name, settings.Keys, out _)!;
            using ReplicatedStateCapture capture = new ReplicatedState(inMemory, after.Group, sessions, settings.Keys).CaptureStrict(default);
            using var state = new MemoryStream();
            capture.WriteTo(state);
            return UnsafeByteOperations.UnsafeWrap(state.ToArray());
        }
        catch (Exception)
        {
            return ByteString.Empty;
        }
    }

    private void Refuse(string obstacle, bool isLocal = false) =>
        asker.Answer(new ArchivedLog { Group = after.Group.Value, Obstacle = obstacle, IsLocalObstacle = isLocal }.ToByteArray());
}
