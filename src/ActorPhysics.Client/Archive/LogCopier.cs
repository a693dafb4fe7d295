using System.Buffers.Binary;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Archive;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;
using ArchivedLog = ActorPhysics.Wire.Protos.ArchivedLog;

namespace ActorPhysics.Client.Archive;

/// <summary>Copies the committed entries between two restore points from the nodes.</summary>
internal sealed class LogCopier(ActorPhysicsClient client, ClusterCut cut, Stream output, CancellationToken cancellation)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    /// <returns>Why some group's log cannot continue the earlier point, so that a new base is needed; null if all were copied.</returns>
    /// <exception cref="RequestTimedOutException">No node gave the entries. A later attempt may succeed.</exception>
    public async Task<string?> CopyAsync(BackupManifest earlier, BackupManifest later)
    {
        Dictionary<GroupId, BackupGroup> known = earlier.Groups.ToDictionary(group => group.Id);
        foreach (BackupGroup group in later.Groups.Where(group => group.HasLog))
        {
            BackupGroup? before = known.GetValueOrDefault(group.Id);
            LogMark after = before?.Mark ?? new LogMark(group.Id, group.Incarnation, LogIndex.Zero, EntryHash: 0);
            if ((ObstacleBetween(before, group) ?? await CopyAsync(after, group.Index).ConfigureAwait(false)) is { } obstacle)
            {
                return $"group {group.Id.Value} {obstacle}";
            }
        }

        return null;
    }

    private static string? ObstacleBetween(BackupGroup? before, BackupGroup now) => before switch
    {
        null => null,
        _ when before.Incarnation != now.Incarnation => "was recovered by force",
        _ when before.Index > now.Index => "has gone back to an earlier state",
        { EntryHash: not 0 } when before.Index == now.Index && now.EntryHash != 0 && before.EntryHash != now.EntryHash =>
            "has another history than the archive",
        _ => null,
    };

    private async Task<string?> CopyAsync(LogMark after, LogIndex through)
    {
        byte[] length = new byte[sizeof(int)];
        while (after.Index < through)
        {
            (ArchivedLog log, ReadOnlyMemory<byte> encoded) = await ReadAsync(after, through).ConfigureAwait(false);
            if (log.Obstacle.Length > 0)
            {
                return log.Obstacle;
            }

            BinaryPrimitives.WriteInt32LittleEndian(length, encoded.Length);
            await output.WriteAsync(length, cancellation).ConfigureAwait(false);
            await output.WriteAsync(encoded, cancellation).ConfigureAwait(false);
            after = after with { Index = new LogIndex(log.Entries[^1].Index), EntryHash = 0 };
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
