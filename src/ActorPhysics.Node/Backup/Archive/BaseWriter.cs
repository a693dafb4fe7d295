using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Takes bases and applies the retention in the background, while restore points go on. Only its archiver's loop calls it.</summary>
internal sealed class BaseWriter(ActorPhysicsClient client, ArchiveObjects archive, ArchivePolicy policy, CancellationToken cancellation)
{
    private static readonly TimeSpan MaxRest = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan PruningRetryDelay = TimeSpan.FromMinutes(1);

    private Task<(BaseName Name, ArchivedBytes File)>? _upload;

    // Whether the upload's base has been published or given up.
    private bool _isSettled;
    private Task? _pruning;
    private string? _uploadTrouble;
    private string? _pruningTrouble;
    private long _uploadBegan;
    private long _uploadEnded;
    private long _pruningEnded;
    private TimeSpan _rest;
    private long _logBytes;

    /// <summary>Null unless the last attempt at a base or at deleting failed.</summary>
    public string? Trouble => _uploadTrouble ?? _pruningTrouble;

    /// <summary>Whether the parts of a base are stored, and it waits for <see cref="PublishAsync"/>.</summary>
    public bool IsUploaded => _upload is { IsCompletedSuccessfully: true } && !_isSettled;

    /// <summary>Ends when no work is under way. It does not throw.</summary>
    public Task Idle => Task.WhenAll(_upload ?? Task.CompletedTask, _pruning ?? Task.CompletedTask)
        .ContinueWith(static all => all.Exception, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    private TimeProvider Clock => client.Options.Clock;

    private LogTime Now => new((ulong)Clock.GetUtcNow().ToUnixTimeMilliseconds());

    public void OnPointStored(RestorePoint point) => _logBytes += point.Logs.Length;

    /// <summary>Makes the uploaded base a part of the archive.</summary>
    /// <param name="later">A point that was cut after the upload. That it was stored shows that the base is of the archive's history.</param>
    public async Task PublishAsync(RestorePoint later)
    {
        (BaseName name, ArchivedBytes file) = await _upload!.ConfigureAwait(false);
        file.Link.LaterPoint = later.Number;
        file.Link.LaterId = later.Id;
        await archive.TryCreateAsync(name.ToString(), file).ConfigureAwait(false);
        _isSettled = true;
        _pruning ??= ArchiveRetention.PruneAsync(archive, Now, policy);
    }

    /// <summary>The base that is under way is never published. Its parts go with the retention.</summary>
    public void GiveUp() => _isSettled = true;

    /// <summary>Takes note of the work that has ended.</summary>
    /// <returns>Whether the archive has other bases than before.</returns>
    public bool Collect()
    {
        bool hasChanged = false;
        if (_pruning is { IsCompleted: true } pruning)
        {
            _pruning = null;
            _pruningEnded = Clock.GetTimestamp();
            _pruningTrouble = TroubleOf(pruning, "Old restore points could not be deleted");
            hasChanged = true;
        }

        if (_upload is not { IsCompleted: true } upload || IsUploaded)
        {
            return hasChanged;
        }

        _upload = null;
        _uploadEnded = Clock.GetTimestamp();
        _uploadTrouble = TroubleOf(upload, "A base could not be stored");

        // When one break follows another, bases take at most half of the time.
        _rest = _uploadTrouble is null ? Clock.GetElapsedTime(_uploadBegan) : (2 * _rest) + policy.Interval;
        _rest = _rest < MaxRest ? _rest : MaxRest;
        return hasChanged || _uploadTrouble is null;
    }

    public void StartIfDue(ArchiveTail tail)
    {
        if (_pruningTrouble is not null && Clock.GetElapsedTime(_pruningEnded) >= PruningRetryDelay)
        {
            _pruning ??= ArchiveRetention.PruneAsync(archive, Now, policy);
        }

        if (!IsDue(tail))
        {
            // Another node may have stored the base that failed here.
            _uploadTrouble = null;
        }
        else if (_upload is null && Clock.GetElapsedTime(_uploadEnded) >= _rest)
        {
            _uploadBegan = Clock.GetTimestamp();
            _isSettled = false;
            _upload = UploadAsync(tail);
        }
    }

    private static string? TroubleOf(Task work, string what) =>
        work.IsCompletedSuccessfully ? null : $"{what}: {work.Exception?.GetBaseException().Message ?? "the store did not answer."}";

    private bool IsDue(ArchiveTail tail)
    {
        // A new build need not be able to replay the commands of the one before.
        if (!tail.HasBase || tail.Bases[^1].After < tail.Last!.Deployed)
        {
            return true;
        }

        TimeSpan age = ArchiveTime.Between(tail.Bases[^1].TakenAt, Now);
        bool hasLongLog = _logBytes >= Math.Max(policy.MinLogBytesPerBase, tail.BaseBytes);
        return age >= policy.BaseInterval || (hasLongLog && age >= policy.MinBaseInterval);
    }

    private async Task<(BaseName Name, ArchivedBytes File)> UploadAsync(ArchiveTail tail)
    {
        _logBytes = 0;
        try
        {
            if (await FindFullBaseAsync(tail).ConfigureAwait(false) is { } full)
            {
                return await UploadAsync(tail.Last!, full).ConfigureAwait(false);
            }
        }
        catch (InvalidDataException)
        {
            // The full base is damaged, so a new one takes its place.
        }

        return await UploadAsync(tail.Last!, full: null).ConfigureAwait(false);
    }

    /// <summary>The base from which the next one only stores its differences; null if a full one is due.</summary>
    private async Task<StoredBase?> FindFullBaseAsync(ArchiveTail tail)
    {
        if (tail.Bases is not [.., BaseName last] || tail.BaseBytes < policy.MinDifferentialBytes)
        {
            return null;
        }

        StoredBase newest = await StoredBase.OpenAsync(archive, last).ConfigureAwait(false);
        StoredBase full = newest.Full;

        // A full base outlasts the retention by its last differential's age, and so does all that was erased since.
        TimeSpan age = ArchiveTime.Between(full.Name.TakenAt, Now);
        bool isYoung = age >= TimeSpan.Zero && age < policy.Retention / 2;
        long savedBytes = newest == full
            ? full.File.Sections.Where(section => section.HasRows).Sum(section => section.StateBytes)
            : tail.BaseBytes - newest.File.Length;
        return isYoung && savedBytes > tail.BaseBytes / 2 ? full : null;
    }

    private async Task<(BaseName Name, ArchivedBytes File)> UploadAsync(RestorePoint after, StoredBase? full)
    {
        var encoder = new BaseEncoder(full);
        ClientRuntime runtime = client.Options.Runtime;
        var file = new PartWriter(archive, ArchiveNames.PartFolder(after.Number, runtime.NextId()), policy.PartBytes, runtime);
        await using ConfiguredAsyncDisposable closing = file.ConfigureAwait(false);
        BackupSummary summary;
        try
        {
            summary = await new BackupClient(client) { ArchiveBase = encoder }.WriteAsync(file, progress: null, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestException or InvalidDataException)
        {
            await file.AbandonAsync().ConfigureAwait(false);
            throw;
        }

        ArchivedBytes stored = file.Describe();
        stored.Tail = ByteString.CopyFrom(stored.Tail.Span);
        stored.PartBytes = policy.PartBytes;
        stored.Sections.Add(encoder.Sections);
        stored.FullBase = full?.Name.ToString() ?? "";
        stored.Link = new() { Owner = ArchiveOwners.Of(after.Manifest), Previous = after.Id };
        return (new BaseName(after.Number, new LogTime((ulong)summary.TakenAt.ToUnixTimeMilliseconds())), stored);
    }
}
