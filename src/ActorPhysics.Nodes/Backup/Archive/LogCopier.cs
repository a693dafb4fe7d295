using System.Buffers.Binary;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Copies the committed entries between two restore points from the nodes.</summary>
internal sealed class LogCopier(ActorPhysicsClient client, ClusterCut cut, Stream output, CancellationToken cancellation)
{
    private const int GroupsAtOnce = 8;
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    /// <returns>Why some group's log cannot continue the earlier point, so that a new base is needed; null if all were copied.</returns>
    /// <exception cref="RequestTimedOutException">No node gave the entries. A later attempt may succeed.</exception>
    public async Task<string?> CopyAsync(BackupManifest earlier, BackupManifest later)
    {
        Dictionary<GroupId, BackupGroup> known = earlier.Groups.ToDictionary(group => group.Id);
        Queue<(LogMark After, LogIndex Through)> waiting = [];
        foreach (BackupGroup group in later.Groups.Where(group => group.HasLog))
        {
            BackupGroup? before = known.GetValueOrDefault(group.Id);
            if (ObstacleBetween(before, group) is { } obstacle)
            {
                return $"group {group.Id.Value} {obstacle}";
            }

            if (before?.Index != group.Index)
            {
                waiting.Enqueue((before?.Mark ?? new LogMark(group.Id, group.Incarnation, LogIndex.Zero, EntryHash: 0), group.Index));
            }
        }

        return await CopyAsync(waiting).ConfigureAwait(false);
    }

    /// <summary>Whether the cluster lacks an entry with which the earlier point ends, or has another in its place. It copies nothing.</summary>
    /// <inheritdoc cref="CopyAsync(BackupManifest, BackupManifest)" path="/exception"/>
    public async Task<bool> HasForkedAsync(BackupManifest earlier, BackupManifest later)
    {
        IEnumerable<(BackupGroup Before, BackupGroup Now)> pairs = earlier.Groups
            .Join(later.Groups, group => (group.Id, group.Incarnation), group => (group.Id, group.Incarnation), (before, now) => (before, now));
        foreach ((BackupGroup Before, BackupGroup Now)[] some in pairs.Chunk(GroupsAtOnce))
        {
            if ((await Task.WhenAll(some.Select(pair => HasForkedAsync(pair.Before, pair.Now))).ConfigureAwait(false)).Contains(true))
            {
                return true;
            }
        }

        return false;
    }

    private static string? ObstacleBetween(BackupGroup? before, BackupGroup now) => before switch
    {
        null => null,
        _ when before.Incarnation != now.Incarnation => "was recovered by force",
        _ when ArchiveOwners.Differ(before.Lineage, now.Lineage) => "was founded again",
        _ when before.Index > now.Index => "has gone back to an earlier state",
        { EntryHash: not 0 } when before.Index == now.Index && now.EntryHash != 0 && before.EntryHash != now.EntryHash =>
            "has another history than the archive",
        _ => null,
    };

    private async Task<bool> HasForkedAsync(BackupGroup before, BackupGroup now)
    {
        if (!before.HasLog || ArchiveOwners.Differ(before.Lineage, now.Lineage))
        {
            return false;
        }

        if (before.Index > now.Index)
        {
            return true;
        }

        if (before.Index == now.Index && now.EntryHash != 0)
        {
            return ArchiveOwners.Differ(before.EntryHash, now.EntryHash);
        }

        LogMark preceding = before.Mark with { Index = before.Index.Previous, EntryHash = 0 };
        return ArchiveOwners.Differ(before.EntryHash, (await ReadAsync(preceding, before.Index).ConfigureAwait(false)).Log.EntryHash);
    }

    /// <summary>The groups' chunks alternate in the output. Each names its group, and those of one group are in order.</summary>
    private async Task<string?> CopyAsync(Queue<(LogMark After, LogIndex Through)> waiting)
    {
        byte[] length = new byte[sizeof(int)];
        while (waiting.Count > 0)
        {
            (LogMark After, LogIndex Through)[] asked =
                [.. Enumerable.Range(0, Math.Min(GroupsAtOnce, waiting.Count)).Select(_ => waiting.Dequeue())];
            (ArchivedLog Log, ReadOnlyMemory<byte> Encoded)[] answers =
                await Task.WhenAll(asked.Select(each => ReadAsync(each.After, each.Through))).ConfigureAwait(false);
            foreach (((LogMark after, LogIndex through), (ArchivedLog log, ReadOnlyMemory<byte> encoded)) in asked.Zip(answers))
            {
                if (log.Obstacle.Length > 0)
                {
                    return $"group {log.Group} {log.Obstacle}";
                }

                BinaryPrimitives.WriteInt32LittleEndian(length, encoded.Length);
                await output.WriteAsync(length, cancellation).ConfigureAwait(false);
                await output.WriteAsync(encoded, cancellation).ConfigureAwait(false);
                if (new LogIndex(log.Entries[^1].Index) is var last && last < through)
                {
                    waiting.Enqueue((after with { Index = last, EntryHash = 0 }, through));
                }
            }
        }

        return null;
    }

    /// <summary>A follower may have entries that the leader has trimmed.</summary>
    private async Task<(ArchivedLog Log, ReadOnlyMemory<byte> Encoded)> ReadAsync(LogMark after, LogIndex through)
    {
        byte[] request = new BackupRequest(BackupStep.ReadLog, Cut: 0) { After = after, Through = through }.Encode();
        ArchivedLog? refusal = null;
        string? failure = null;
        foreach (NodeAddress node in cut.NodesFor(after.Group))
        {
            try
            {
                ReadOnlyMemory<byte> answer =
                    await client.OrderAsync(node, RequestKind.Backup, after.Group, request, ReadTimeout, cancellation).ConfigureAwait(false);
                await client.Options.Runtime.Yield();
                ArchivedLog log = ArchivedLog.Parser.ParseFrom(answer.Span);
                if (!log.IsLocalObstacle)
                {
                    return (log, answer);
                }

                // Only the leader's refusal counts, because a leader that failed to answer may have the entries.
                refusal ??= failure is null ? log : null;
            }
            catch (Exception fault) when (ClusterCut.IsTransient(fault))
            {
                failure ??= fault.Message;
            }
        }

        return (refusal ?? throw new RequestTimedOutException($"The log of group {after.Group.Value} could not be read: {failure}"), default);
    }
}
