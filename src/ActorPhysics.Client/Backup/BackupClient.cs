using System.Runtime.CompilerServices;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Client.Backup;

/// <summary>How far a backup has come.</summary>
public readonly record struct BackupProgress(int GroupsDone, int Groups, long WrittenBytes);

/// <summary>Backs up a running cluster: the state of all groups at one instant. See docs/operations/backup.md.</summary>
public sealed class BackupClient(ActorPhysicsClient client)
{
    private const int Attempts = 3;

    // Resharding ends many groups, and each may break the copying off.
    private const int MaxCopies = 10;
    private const uint FirstPauseMs = 1000;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Whether to wait for missing members of causal spaces, and then fail. On by default. Otherwise they are left out,
    /// and named in <see cref="BackupSummary.Gaps"/>.
    /// </summary>
    public bool RequiresComplete { get; init; } = true;

    /// <summary>The spaces to take; empty for all. Each must exist. The groups of the settings are always taken.</summary>
    public IReadOnlyCollection<string> Spaces { get; init; } = [];

    /// <summary>The spaces to leave out. They need no leaders, and need not exist.</summary>
    public IReadOnlyCollection<string> SkippedSpaces { get; init; } = [];

    /// <summary>Set for the base of an archive, which must not silence the alert about a nightly backup that fails.</summary>
    internal IBaseEncoder? ArchiveBase { get; init; }

    /// <summary>Writes a backup. It looks for a cut for <see cref="ClientOptions.RequestTimeout"/>; the copying has no time limit.</summary>
    /// <param name="output">If it can seek, the backup starts again when a node is lost or a shard moves half way.</param>
    /// <param name="progress">Told after each chunk.</param>
    /// <exception cref="RequestTimedOutException">
    /// Some group had no leader, a causal space had too few members, or a node was lost. What was written does not restore.
    /// </exception>
    /// <exception cref="RequestRefusedException">This client may not take backups, it lacks the credentials of a Byzantine group, or a state cannot be serialized.</exception>
    public async Task<BackupSummary> WriteAsync(Stream output, IProgress<BackupProgress>? progress = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(output);
        long start = output.CanSeek ? output.Position : 0;
        TimeProvider clock = client.Options.Clock;
        long since = clock.GetTimestamp();
        uint pauseMs = FirstPauseMs;
        for (int attempt = 1, copies = 0; ; attempt++)
        {
            var cut = new ClusterCut(client, cancellation) { Spaces = new SpaceSelection([.. Spaces], [.. SkippedSpaces]) };
            try
            {
                if (await cut.TakeAsync(pauseMs, allowsGaps: !RequiresComplete).ConfigureAwait(false) is { } manifest)
                {
                    await CopyAsync(cut, manifest, output, progress, cancellation).ConfigureAwait(false);
                    return manifest.Summary;
                }
            }
            catch (RequestTimedOutException) when (output.CanSeek && ++copies < MaxCopies)
            {
                output.SetLength(start);
                since = clock.GetTimestamp();
                continue;
            }
            finally
            {
                await cut.ReleaseAsync().ConfigureAwait(false);
            }

            TimeSpan timeout = client.Options.RequestTimeout;
            if (attempt >= Attempts && timeout != Timeout.InfiniteTimeSpan && clock.GetElapsedTime(since) >= timeout)
            {
                throw new RequestTimedOutException($"No backup was taken: {cut.Trouble}");
            }

            pauseMs = cut.HasPaused ? Math.Min(2 * pauseMs, BackupRequest.MaxPauseMs) : pauseMs;
            await client.Options.Runtime.DelayAsync(RetryDelay, clock, cancellation).ConfigureAwait(false);
        }
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadStateAsync(ClusterCut cut, BackupGroup group)
    {
        for (long offset = 0; await cut.ReadAsync(group.Id, offset).ConfigureAwait(false) is { IsEmpty: false } chunk; offset += chunk.Length)
        {
            yield return chunk;
        }
    }

    private async Task CopyAsync(
        ClusterCut cut, BackupManifest manifest, Stream output, IProgress<BackupProgress>? progress, CancellationToken cancellation)
    {
        await using ConfiguredAsyncDisposable keepAlive = cut.KeepAlive().ConfigureAwait(false);
        using var writer = new BackupWriter(output, cancellation);
        await writer.BeginAsync(manifest, ArchiveBase?.Version ?? BackupWriter.Version).ConfigureAwait(false);
        foreach ((int done, BackupGroup group) in manifest.Groups.Index())
        {
            if (ArchiveBase is not null)
            {
                await ArchiveBase.WriteAsync(group, ReadStateAsync(cut, group), writer).ConfigureAwait(false);
                continue;
            }

            await foreach (ReadOnlyMemory<byte> chunk in ReadStateAsync(cut, group).ConfigureAwait(false))
            {
                await writer.WriteChunkAsync(chunk).ConfigureAwait(false);
                progress?.Report(new BackupProgress(done, manifest.Groups.Length, writer.WrittenBytes));
            }

            await writer.WriteChunkAsync(default).ConfigureAwait(false);
            progress?.Report(new BackupProgress(done + 1, manifest.Groups.Length, writer.WrittenBytes));
        }

        await writer.CompleteAsync().ConfigureAwait(false);

        // A copy of one space must not silence the alert about a nightly backup that fails.
        if (ArchiveBase is null && (cut.Spaces.Only.IsEmpty || manifest.SkippedSpaces.IsEmpty))
        {
            await cut.ReportCompletedAsync().ConfigureAwait(false);
        }
    }
}
