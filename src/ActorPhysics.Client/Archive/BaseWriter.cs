using System.Runtime.CompilerServices;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Archive;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;

namespace ActorPhysics.Client.Archive;

/// <summary>Takes bases and applies the retention in the background, while restore points go on. Only its archiver's loop calls it.</summary>
internal sealed class BaseWriter(ActorPhysicsClient client, ArchiveObjects archive, ArchivePolicy policy, CancellationToken cancellation)
{
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(5);

    private Task? _upload;
    private Task? _pruning;
    private string? _uploadTrouble;
    private string? _pruningTrouble;
    private TimeSpan _retryDelay;
    private long _failedAt;
    private long _logBytes;

    /// <summary>Null unless the last attempt at a base or at deleting failed.</summary>
    public string? Trouble => _uploadTrouble ?? _pruningTrouble;

    /// <summary>Ends when no work is under way. It does not throw.</summary>
    public Task Idle => Task.WhenAll(_upload ?? Task.CompletedTask, _pruning ?? Task.CompletedTask)
        .ContinueWith(static all => all.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    private TimeProvider Clock => client.Options.Clock;

    private LogTime Now => new((ulong)Clock.GetUtcNow().ToUnixTimeMilliseconds());

    public void OnPointStored(RestorePoint point) => _logBytes += point.Logs.Length;

    /// <summary>Takes note of the work that has ended.</summary>
    /// <returns>Whether the archive has other bases than before.</returns>
    public bool Collect()
    {
        bool hasChanged = false;
        if (_pruning is { IsCompleted: true } pruning)
        {
            _pruning = null;
            _pruningTrouble = TroubleOf(pruning, "Old restore points could not be deleted");
            hasChanged = true;
        }

        if (_upload is not { IsCompleted: true } upload)
        {
            return hasChanged;
        }

        _upload = null;
        _uploadTrouble = TroubleOf(upload, "A base could not be stored");
        if (_uploadTrouble is not null)
        {
            _failedAt = Clock.GetTimestamp();
            _retryDelay = _retryDelay < MaxRetryDelay / 2 ? (2 * _retryDelay) + policy.Interval : MaxRetryDelay;
            return hasChanged;
        }

        _retryDelay = TimeSpan.Zero;
        _pruning ??= ArchiveRetention.PruneAsync(archive, Now, policy);
        return true;
    }

    public void StartIfDue(ArchiveTail tail)
    {
        if (!IsDue(tail))
        {
            // Another node may have stored the base that failed here.
            _uploadTrouble = null;
        }
        else if (_upload is null && Clock.GetElapsedTime(_failedAt) >= _retryDelay)
        {
            _upload = UploadAsync(tail.Number);
        }
    }

    private static string? TroubleOf(Task work, string what) =>
        work.IsCompletedSuccessfully ? null : $"{what}: {work.Exception?.GetBaseException().Message ?? "the store did not answer."}";

    private bool IsDue(ArchiveTail tail)
    {
        if (!tail.HasBase)
        {
            return true;
        }

        // A base from the future was dated by a wrong clock, and a restore to today's times would not find it.
        TimeSpan age = ArchiveTime.Between(tail.Bases[^1].TakenAt, Now);
        bool hasLongLog = _logBytes >= Math.Max(policy.MinLogBytesPerBase, tail.BaseBytes);
        return age >= policy.BaseInterval || age < -ArchiveTime.MaxDistance || (hasLongLog && age >= policy.MinBaseInterval);
    }

    private async Task UploadAsync(ulong after)
    {
        _logBytes = 0;
        ClientRuntime runtime = client.Options.Runtime;
        var file = new PartWriter(archive, ArchiveNames.PartFolder(after, runtime.NextId()), policy.PartBytes, runtime);
        await using ConfiguredAsyncDisposable closing = file.ConfigureAwait(false);
        BackupSummary summary;
        try
        {
            summary = await new BackupClient(client) { IsArchiveBase = true }.WriteAsync(file, progress: null, cancellation).ConfigureAwait(false);
        }
        catch (RequestException)
        {
            await file.AbandonAsync().ConfigureAwait(false);
            throw;
        }

        var name = new BaseName(after, new LogTime((ulong)summary.TakenAt.ToUnixTimeMilliseconds()));
        await archive.TryCreateAsync(name.ToString(), file.Describe().ToByteArray()).ConfigureAwait(false);
    }
}
