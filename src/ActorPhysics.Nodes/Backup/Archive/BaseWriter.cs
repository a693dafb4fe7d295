using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Bases;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using DamagedBase = ActorPhysics.Wire.Protos.DamagedBase;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Takes bases in the background, while restore points go on. Only its archiver's loop calls it.</summary>
internal sealed class BaseWriter(ActorPhysicsClient client, ArchiveObjects archive, ArchivePolicy policy, CancellationToken cancellation)
{
    private static readonly TimeSpan MaxRest = TimeSpan.FromMinutes(5);

    private Task<(BaseName Name, ArchivedBytes File)>? _upload;

    // Whether the upload's base has been published or given up.
    private bool _isSettled;
    private string? _folder;
    private long _uploadBegan;
    private long _uploadEnded;
    private TimeSpan _rest;
    private long _logBytes;
    private volatile string? _replacement;

    /// <summary>Null unless the last attempt at a base failed.</summary>
    public string? Trouble { get; private set; }

    /// <summary>Null unless the base that is under way replaces a full one that could not be read.</summary>
    public string? Replacement => _replacement;

    /// <summary>Where parts are being stored; null if none are.</summary>
    public string? Folder => _upload is { IsCompleted: false } ? _folder : null;

    /// <summary>Whether the parts of a base are stored, and it waits for <see cref="PublishAsync"/>.</summary>
    public bool IsUploaded => _upload is { IsCompletedSuccessfully: true } && !_isSettled;

    /// <summary>Ends when no upload is under way, with its failure if it had one.</summary>
    public Task Idle => _upload ?? Task.CompletedTask;

    private TimeProvider Clock => client.Options.Clock;

    private LogTime Now => new((ulong)Clock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Null if the work has succeeded.</summary>
    public static string? TroubleOf(Task work, string what) =>
        work.IsCompletedSuccessfully ? null : $"{what}: {work.Exception?.GetBaseException().Message ?? "the store did not answer."}";

    public void OnPointStored(RestorePoint point) => _logBytes += point.Logs.Length;

    /// <summary>Makes the uploaded base a part of the archive.</summary>
    /// <param name="later">A point that was cut after the upload. That it was stored shows that the base is of the archive's history.</param>
    public async Task PublishAsync(RestorePoint later)
    {
        (BaseName name, ArchivedBytes file) = await _upload!.ConfigureAwait(false);
        file.Link.LaterPoint = later.Number;
        file.Link.LaterId = later.Id;

        // The parts may have been pruned as those of a failed upload. A base is then still due.
        if (await archive.HasAllPartsAsync(file).ConfigureAwait(false))
        {
            await archive.TryCreateAsync(name.ToString(), file).ConfigureAwait(false);
        }

        _isSettled = true;
    }

    /// <summary>The base that is under way is never published. Its parts are pruned later.</summary>
    public void GiveUp() => _isSettled = true;

    /// <summary>Takes note of the work that has ended.</summary>
    /// <returns>Whether the archive has other bases than before.</returns>
    public bool Collect()
    {
        if (_upload is not { IsCompleted: true } upload || IsUploaded)
        {
            return false;
        }

        _upload = null;
        _replacement = null;
        _uploadEnded = Clock.GetTimestamp();
        Trouble = TroubleOf(upload, "A base could not be stored");

        // When one break follows another, bases take at most half of the time.
        _rest = Trouble is null ? Clock.GetElapsedTime(_uploadBegan) : (2 * _rest) + policy.Interval;
        _rest = _rest < MaxRest ? _rest : MaxRest;
        return Trouble is null;
    }

    public void StartIfDue(ArchiveTail tail)
    {
        if (!IsDue(tail))
        {
            // Another node may have stored the base that failed here.
            Trouble = null;
        }
        else if (_upload is null && Clock.GetElapsedTime(_uploadEnded) >= _rest)
        {
            _uploadBegan = Clock.GetTimestamp();
            _isSettled = false;
            _upload = UploadAsync(tail);
        }
    }

    /// <summary>An old key can be given up only when no restore within the retention needs a base from its time.</summary>
    private bool HasOtherKey(ArchiveTail tail) => tail.BaseKey != (archive.Keys.Current?.Fingerprint ?? 0);

    private bool IsDue(ArchiveTail tail)
    {
        // A new build need not be able to replay the commands of the one before.
        if (!tail.HasBase || tail.Bases[^1].After < tail.Last!.Deployed || HasOtherKey(tail))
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
        if (tail.Unreported.Count > 0)
        {
            await ArchiveDamage.AddToReportAsync(archive, tail.Unreported).ConfigureAwait(false);
        }

        try
        {
            if (await FindFullBaseAsync(tail).ConfigureAwait(false) is { } full)
            {
                return await UploadAsync(tail.Last!, full).ConfigureAwait(false);
            }
        }
        catch (InvalidDataException fault)
        {
            _replacement = $"A new full base is being stored, because the last one could not be read: {fault.Message}";
            await ReportDamageAsync(tail).ConfigureAwait(false);
        }

        return await UploadAsync(tail.Last!, full: null).ConfigureAwait(false);
    }

    /// <summary>Reports the newest bases, back to the last whole one.</summary>
    private async Task ReportDamageAsync(ArchiveTail tail)
    {
        ArchiveCheck check = await ArchiveCheck.OpenAsync(archive).ConfigureAwait(false);
        List<DamagedBase> found = [];
        for (int i = tail.Bases.Length - 1; i >= 0 && await check.FindDamageAsync(tail.Bases[i]).ConfigureAwait(false) is { } reason; i--)
        {
            found.Add(new DamagedBase { Name = tail.Bases[i].ToString(), Reason = reason });
        }

        await ArchiveDamage.AddToReportAsync(archive, found).ConfigureAwait(false);
    }

    /// <summary>The base from which the next one only stores its differences; null if a full one is due.</summary>
    private async Task<StoredBase?> FindFullBaseAsync(ArchiveTail tail)
    {
        if (tail.Bases is not [.., BaseName last] || tail.BaseBytes < policy.MinDifferentialBytes || HasOtherKey(tail))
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
        _folder = ArchiveNames.PartFolder(after.Number, runtime.NextId());
        var file = new PartWriter(archive, _folder, policy.PartBytes, runtime);
        await using ConfiguredAsyncDisposable closing = file.ConfigureAwait(false);
        BackupSummary summary;
        try
        {
            var backup = new BackupClient(client) { ArchiveBase = encoder, RequiresComplete = false };
            summary = await backup.WriteAsync(file, progress: null, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestException or InvalidDataException or IOException)
        {
            await file.AbandonAsync().ConfigureAwait(false);
            throw;
        }

        ArchivedBytes stored = file.Describe();
        stored.Tail = ByteString.CopyFrom(stored.Tail.Span);
        stored.PartBytes = policy.PartBytes;
        stored.Sections.Add(encoder.Sections);
        stored.FullBase = full?.Name.ToString() ?? "";
        stored.KeyName = archive.Keys.Current?.Name ?? "";
        stored.KeyFingerprint = archive.Keys.Current?.Fingerprint ?? 0;
        stored.Link = new() { Owner = ArchiveOwners.Of(after.Manifest), Previous = after.Id };
        return (new BaseName(after.Number, new LogTime((ulong)summary.TakenAt.ToUnixTimeMilliseconds())), stored);
    }
}
