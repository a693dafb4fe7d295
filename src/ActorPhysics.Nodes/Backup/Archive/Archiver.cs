using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Backup.Upkeep;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;
using ArchiveWriter = ActorPhysics.Wire.Protos.ArchiveWriter;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>
/// Writes a cluster's restore points, and tells the nodes how far it has come. Several may run at once, because each number of a point can be
/// stored only once. See docs/design/archive.md.
/// </summary>
internal sealed class Archiver
{
    private const uint FirstPauseMs = 200;
    private const uint MaxPauseMs = 1600;
    private const int TakeOverAttempts = 20;

    // Cuts hold writes back for at most a fifth of the time.
    private const int RestPerPause = 4;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly ActorPhysicsClient _client;
    private readonly ArchiveObjects _archive;
    private readonly ArchivePolicy _policy;
    private readonly CancellationToken _cancellation;
    private readonly ArchiveWriter _self;
    private readonly BaseWriter _bases;
    private readonly ArchiveUpkeep _upkeep;
    private readonly ArchiveClaim _claim;
    private readonly TaskCompletionSource _hurry = new();
    private readonly TaskCompletionSource _hurried = new();

    // Null whenever the store may hold something else.
    private ArchiveTail? _tail;
    private long _tailReadAt;
    private long _pointStoredAt;
    private ulong _ownPointId;
    private bool _isRefused;
    private uint _pauseMs = FirstPauseMs;
    private TimeSpan _leastRest;
    private ArchiveStatus _status = ArchiveStatus.Unknown;

    public Archiver(ActorPhysicsClient client, IArchiveStore store, ArchivePolicy policy, ArchiveWriter self, CancellationToken cancellation)
    {
        _client = client;
        _archive = new ArchiveObjects(store, cancellation) { Keys = policy.Keys };
        _policy = policy;
        _cancellation = cancellation;
        _self = self;
        _claim = new ArchiveClaim(client.Options, _archive, self, policy.Interval);
        _bases = new BaseWriter(client, _archive, policy, cancellation);
        var patient = new ArchiveObjects(store, cancellation) { Keys = policy.Keys, ReadRetries = policy.UpkeepRetries };
        _upkeep = new ArchiveUpkeep(client.Options, patient, policy, cancellation);
    }

    /// <summary>Told of each point that this archiver has stored, for the simulator.</summary>
    public Action<RestorePoint>? PointStored { get; init; }

    private TimeProvider Clock => _client.Options.Clock;

    /// <summary>Runs until it is cancelled, whatever fails.</summary>
    /// <param name="isResponsible">Whether it is this archiver's turn. It must not throw.</param>
    public async Task RunAsync(Func<Task<bool>> isResponsible)
    {
        try
        {
            while (true)
            {
                bool isHurrying = _hurry.Task.IsCompleted;
                TimeSpan rest = RetryDelay;
                if (await isResponsible().ConfigureAwait(false))
                {
                    rest = await RunRoundAsync().ConfigureAwait(false);
                }
                else if (_bases.IsUploaded)
                {
                    await FinishBaseAsync().ConfigureAwait(false);
                }
                else
                {
                    _tail = null;
                    _status = ArchiveStatus.Unknown;
                }

                if (isHurrying)
                {
                    _client.Options.Runtime.Post(() => _hurried.TrySetResult());
                }

                Task pause = _client.Options.Runtime.DelayAsync(rest, Clock, _cancellation);
                await (isHurrying ? pause : Task.WhenAny(pause, _hurry.Task).Unwrap()).ConfigureAwait(false);
            }
        }
        catch (Exception) when (_cancellation.IsCancellationRequested)
        {
            await Task.WhenAll(_bases.Idle, _upkeep.Idle).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Ends when a round that began after this call has ended, with or without a point. It works once.</summary>
    public Task HurryAsync()
    {
        _hurry.TrySetResult();
        return _hurried.Task;
    }

    /// <summary>
    /// Makes the archive that of this archiver's cluster, which a copy of it has written. It stores a break, which only this cluster can continue.
    /// </summary>
    /// <returns>False if the cluster continues the archive as it is.</returns>
    /// <exception cref="InvalidDataException">The archive is that of a cluster with another founding.</exception>
    public async Task<bool> TakeOverAsync()
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var cut = new ClusterCut(_client, _cancellation) { PositionsOnly = true };
                await DescribeAsync(cut).ConfigureAwait(false);
                ArchiveTail tail = await ReadTailAsync(cut).ConfigureAwait(false);
                BackupManifest own = await CutAsync(cut).ConfigureAwait(false);
                if (!await HasForkedAsync(cut, tail, own).ConfigureAwait(false))
                {
                    return false;
                }

                // The other cluster may be storing points all the time.
                tail = await ArchiveTail.ReadAsync(_archive).ConfigureAwait(false);
                const string Reason = "another copy of the cluster took the archive over, and earlier times have the data of the former writer";
                await CreateAsync(tail.Next(own, new(), Reason, trouble: null)).ConfigureAwait(false);
                return true;
            }
            catch (Exception fault) when (ClusterCut.IsTransient(fault) && attempt < TakeOverAttempts)
            {
                await _client.Options.Runtime.DelayAsync(RetryDelay, Clock, _cancellation).ConfigureAwait(false);
            }
        }
    }

    private static BackupManifest ManifestOf(ClusterCut cut) => new(cut.Cluster, cut.ConfigGroup, [.. cut.Groups]);

    private static async Task DescribeAsync(ClusterCut cut)
    {
        if (!await cut.DescribeAsync().ConfigureAwait(false))
        {
            throw new RequestTimedOutException(cut.Trouble);
        }
    }

    /// <summary>What the replicas may trim. The leading group keeps its last entry, by which the next archiver recognizes its own history.</summary>
    private static IEnumerable<LogMark> MarksOf(BackupManifest archived)
    {
        BackupGroup leading = ArchiveOwners.LeadingGroupOf(archived);
        return archived.Groups.Select(group =>
            group.Id == leading.Id && group.HasLog ? group.Mark with { Index = group.Index.Previous, EntryHash = 0 } : group.Mark);
    }

    private static string? DamageIn(ArchiveTail? tail) => tail switch
    {
        { Damage.Findings: [string only] } => only,
        { Damage.Findings: [.., string last] } => $"{last} 'actorphysics archive' lists further damage.",
        { MissingPoint: { } gone } => $"The object '{ArchiveNames.Point(gone)}' is missing, so a new base is being stored.",
        _ => null,
    };

    private bool HasWrittenLast(ArchiveTail tail) => tail.Last?.Id == _ownPointId;

    /// <summary>A base that took hours is not lost to an election.</summary>
    private async Task FinishBaseAsync()
    {
        try
        {
            var cut = new ClusterCut(_client, _cancellation) { PositionsOnly = true };
            await DescribeAsync(cut).ConfigureAwait(false);
            await StorePointAsync(cut, await ReadTailAsync(cut).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception fault) when (!_cancellation.IsCancellationRequested)
        {
            if (!ClusterCut.IsTransient(fault))
            {
                _bases.GiveUp();
            }
        }

        _tail = null;
    }

    /// <returns>The time until the next round.</returns>
    private async Task<TimeSpan> RunRoundAsync()
    {
        long began = Clock.GetTimestamp();
        var cut = new ClusterCut(_client, _cancellation) { PositionsOnly = true };
        TimeSpan rest = _policy.Interval;
        bool hasStoreFailed = false;
        _leastRest = _policy.Interval / 8;
        try
        {
            LogTime restorable = await AdvanceAsync(cut).ConfigureAwait(false);
            string trouble = $"{_claim.Alarm ?? _bases.Trouble ?? _bases.Replacement ?? _upkeep.Trouble} {DamageIn(_tail)}".Trim();
            _status = new ArchiveStatus(restorable, trouble, NeedsAttention: trouble.Length > 0, _tail?.Gaps.LastOrDefault())
            {
                OldestBase = _tail?.OldestStored ?? default,
            };
            rest = _tail is { HasBase: true } ? rest - Clock.GetElapsedTime(began) : RetryDelay;
        }
        catch (Exception fault) when (ClusterCut.IsTransient(fault))
        {
            // A round that ends early does not show that the store works again.
            _status = _status.NeedsAttention ? _status : _status with { Trouble = fault.Message };
            rest = RetryDelay;
        }
        catch (Exception fault) when (!_cancellation.IsCancellationRequested)
        {
            _tail = null;
            _status = _status with { Trouble = fault.Message, NeedsAttention = true };
            hasStoreFailed = fault is IOException;
        }

        await cut.NotifyAsync(new BackupRequest(BackupStep.Archived, Cut: 0)
        {
            Archive = _status,
            Archived = _tail is not null && HasWrittenLast(_tail) ? [.. MarksOf(_tail.Last!.Manifest)] : [],
        }).ConfigureAwait(false);
        if (hasStoreFailed && _upkeep.IsPruningDue(mayBeFull: true))
        {
            // The nodes have heard of the store's first failure, which says more than a second one.
            await PruneWithoutPointAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return rest > _leastRest ? rest : _leastRest;
    }

    /// <summary>A full store takes no point, so only the logs can show that the archive has this cluster's history.</summary>
    private async Task PruneWithoutPointAsync()
    {
        var cut = new ClusterCut(_client, _cancellation) { PositionsOnly = true };
        await DescribeAsync(cut).ConfigureAwait(false);
        ArchiveTail tail = await ReadTailAsync(cut).ConfigureAwait(false);
        if (HasWrittenLast(tail) || !await HasForkedAsync(cut, tail, await CutAsync(cut).ConfigureAwait(false)).ConfigureAwait(false))
        {
            _upkeep.StartPruning(_bases.Folder);
        }
    }

    /// <returns>The latest time that can be restored.</returns>
    private async Task<LogTime> AdvanceAsync(ClusterCut cut)
    {
        var now = new LogTime((ulong)Clock.GetUtcNow().ToUnixTimeMilliseconds());
        await DescribeAsync(cut).ConfigureAwait(false);

        // A store that cannot be read is found here, before any write has been held back.
        await _client.Options.Runtime.Yield();
        await _claim.RequireUnrefusedAsync().ConfigureAwait(false);
        bool hasUpkeepEnded = _upkeep.Collect();
        if (_bases.Collect() || hasUpkeepEnded || _tail is null || await IsOutdatedAsync(_tail, cut, now).ConfigureAwait(false))
        {
            _tail = null;
            ArchiveTail found = await ReadTailAsync(cut).ConfigureAwait(false);
            if (!cut.KnowsArchive && await _claim.AskForTurnAsync(found, _cancellation).ConfigureAwait(false))
            {
                return await AdvanceAsync(cut).ConfigureAwait(false);
            }

            _tail = found;
            _tailReadAt = Clock.GetTimestamp();
            _status = _isRefused ? _status : _status with { Restorable = _tail.Restorable, LastGap = _tail.Gaps.LastOrDefault() };
        }

        // Only a point that is stored shows that the archive is this cluster's.
        bool isNewWriter = !HasWrittenLast(_tail);
        bool needsPoint = isNewWriter || await _claim.TakeNoteAsync(isStale: false).ConfigureAwait(false) || _bases.IsUploaded;

        // The first base of a large cluster takes long, and the rounds that wait for it are short.
        bool isEarly = Clock.GetElapsedTime(_pointStoredAt) < _policy.Interval && !_tail.HasBase;
        bool isIdle = !needsPoint && IsUnchanged(_tail.Last, cut, now);
        if (needsPoint || (!isEarly && !isIdle))
        {
            _tail = await StorePointAsync(cut, _tail).ConfigureAwait(false);
        }

        if (isNewWriter)
        {
            await _claim.TakeNoteAsync(isStale: true).ConfigureAwait(false);
        }

        _bases.StartIfDue(_tail);
        _upkeep.StartCheckIfDue(_tail);
        if (_upkeep.IsPruningDue(mayBeFull: _bases.Trouble is not null))
        {
            _upkeep.StartPruning(_bases.Folder);
        }

        return isIdle && _tail.HasBase ? now : _tail.Restorable;
    }

    /// <summary>An idle cluster would not notice another writer by failing to store the next point.</summary>
    private async Task<bool> IsOutdatedAsync(ArchiveTail tail, ClusterCut cut, LogTime now) =>
        Clock.GetElapsedTime(_tailReadAt) >= _policy.RecheckInterval
        || (IsUnchanged(tail.Last, cut, now) && await _archive.HasPointAsync(tail.Number + 1).ConfigureAwait(false));

    private async Task<ArchiveTail> ReadTailAsync(ClusterCut cut)
    {
        BackupManifest found = ManifestOf(cut);
        ArchiveOwner own = ArchiveOwners.Of(found);
        if (own.Lineage == 0)
        {
            ulong group = ArchiveOwners.LeadingGroupOf(found).Id.Value;
            throw new RequestTimedOutException($"Not all members of group {group} have confirmed its founding.");
        }

        await _claim.RequireOwnerAsync(own).ConfigureAwait(false);
        return await ArchiveTail.ReadAsync(_archive).ConfigureAwait(false);
    }

    /// <param name="own">A cut that was taken after the tail was read.</param>
    private async Task<bool> HasForkedAsync(ClusterCut cut, ArchiveTail tail, BackupManifest own) =>
        !HasWrittenLast(tail) && tail.LastWhole is { } last
        && await new LogCopier(_client, cut, Stream.Null, _cancellation).HasForkedAsync(last.Manifest, own).ConfigureAwait(false);

    private static bool IsUnchanged(RestorePoint? last, ClusterCut cut, LogTime now) => last is not null
        && ArchiveTime.Between(last.Time, now).Duration() < ArchiveTime.IdleInterval
        && last.Manifest.Groups.Select(group => (group.Id, group.Digest)).SequenceEqual(cut.Groups.Select(group => (group.Id, group.Digest)));

    private async Task<ArchiveTail> StorePointAsync(ClusterCut cut, ArchiveTail tail)
    {
        bool followsBase = _bases.IsUploaded;
        BackupManifest manifest = await CutAsync(cut).ConfigureAwait(false);
        _isRefused = await HasForkedAsync(cut, tail, manifest).ConfigureAwait(false);
        if (_isRefused)
        {
            _status = ArchiveStatus.Unknown;
            _bases.GiveUp();
            throw await _claim.RefuseAsync(tail.LastWhole!).ConfigureAwait(false);
        }

        ClientRuntime runtime = _client.Options.Runtime;
        var logs = new PartWriter(_archive, ArchiveNames.PartFolder(tail.Number + 1, runtime.NextId()), _policy.PartBytes, runtime);
        await using ConfiguredAsyncDisposable closing = logs.ConfigureAwait(false);
        string? obstacle = tail.Last is null ? null : await CopyLogsAsync(cut, tail.Last.Manifest, manifest, logs).ConfigureAwait(false);
        string? trouble = _status.Trouble is "" ? null : _status.Trouble;
        RestorePoint point = tail.Next(manifest, obstacle is null ? logs.Describe() : new(), obstacle, trouble);
        await runtime.Yield();
        await CreateAsync(point).ConfigureAwait(false);
        _ownPointId = point.Id;
        _pointStoredAt = Clock.GetTimestamp();
        _bases.OnPointStored(point);
        PointStored?.Invoke(point);
        if (followsBase)
        {
            await _bases.PublishAsync(point).ConfigureAwait(false);
            _upkeep.OnBasePublished();
        }

        return tail with { Number = point.Number, Last = point with { Logs = new() }, LastWhole = null };
    }

    private async Task CreateAsync(RestorePoint point)
    {
        RestorePoint signed = point with { Writer = _self, IsContested = _claim.Alarm is not null };
        if (!await _archive.TryCreateAsync(ArchiveNames.Point(point.Number), signed.ToMessage()).ConfigureAwait(false))
        {
            _tail = null;
            throw new RequestTimedOutException("Another node has stored the next restore point.");
        }
    }

    /// <inheritdoc cref="LogCopier.CopyAsync(BackupManifest, BackupManifest)"/>
    private async Task<string?> CopyLogsAsync(ClusterCut cut, BackupManifest earlier, BackupManifest later, PartWriter logs)
    {
        long began = Clock.GetTimestamp();
        try
        {
            string? obstacle = await new LogCopier(_client, cut, logs, _cancellation).CopyAsync(earlier, later).ConfigureAwait(false);
            await (obstacle is null ? Task.CompletedTask : logs.AbandonAsync()).ConfigureAwait(false);
            return obstacle;
        }
        catch (Exception fault) when (fault is RequestException or IOException)
        {
            // The point after an outage is long, and each attempt uploads all of it.
            _leastRest += logs.Length >= _policy.PartBytes ? Clock.GetElapsedTime(began) : TimeSpan.Zero;
            await logs.AbandonAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<BackupManifest> CutAsync(ClusterCut cut)
    {
        await cut.StampAsync(ArchiveOwners.LeadingGroupOf(ManifestOf(cut)).Id).ConfigureAwait(false);
        long began = Clock.GetTimestamp();
        try
        {
            BackupManifest? manifest = await cut.PauseAsync(_pauseMs).ConfigureAwait(false) ? await cut.ConfirmAsync().ConfigureAwait(false) : null;
            double pausedMs = Math.Min(_pauseMs, Clock.GetElapsedTime(began).TotalMilliseconds);
            _leastRest = TimeSpan.FromMilliseconds(Math.Max(_leastRest.TotalMilliseconds, RestPerPause * pausedMs));

            // A slow cluster keeps the pause that it needs, or each of its points would begin with attempts that fail.
            _pauseMs = (uint)Math.Clamp(2 * (manifest is null ? _pauseMs : pausedMs), FirstPauseMs, MaxPauseMs);
            return manifest ?? throw new RequestTimedOutException(cut.Trouble);
        }
        finally
        {
            await cut.ReleaseAsync().ConfigureAwait(false);
        }
    }
}
