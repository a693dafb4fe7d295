using System.Runtime.CompilerServices;
using ActorPhysics.Client.Backup;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Archive;
using ActorPhysics.Wire.Backup;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;

namespace ActorPhysics.Client.Archive;

/// <summary>
/// Writes a cluster's restore points, and tells the nodes how far it has come. Several may run at once, because each number of a point can be
/// stored only once. See docs/design/archive.md.
/// </summary>
internal sealed class Archiver
{
    private const uint FirstPauseMs = 200;
    private const uint MaxPauseMs = 1600;

    // Cuts hold writes back for at most a fifth of the time.
    private const int RestPerPause = 4;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    private readonly ActorPhysicsClient _client;
    private readonly ArchiveObjects _archive;
    private readonly ArchivePolicy _policy;
    private readonly CancellationToken _cancellation;
    private readonly BaseWriter _bases;
    private readonly TaskCompletionSource _hurry = new();
    private readonly TaskCompletionSource _hurried = new();

    // Null whenever the store may hold something else.
    private ArchiveTail? _tail;
    private long _tailReadAt;
    private long _pointStoredAt;
    private uint _pauseMs = FirstPauseMs;
    private TimeSpan _leastRest;
    private ArchiveStatus _status = ArchiveStatus.Unknown;

    public Archiver(ActorPhysicsClient client, IArchiveStore store, ArchivePolicy policy, CancellationToken cancellation)
    {
        _client = client;
        _archive = new ArchiveObjects(store, cancellation);
        _policy = policy;
        _cancellation = cancellation;
        _bases = new BaseWriter(client, _archive, policy, cancellation);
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
            await _bases.Idle.ConfigureAwait(false);
        }
    }

    /// <summary>Ends when a round that began after this call has ended, with or without a point. It works once.</summary>
    public Task HurryAsync()
    {
        _hurry.TrySetResult();
        return _hurried.Task;
    }

    /// <summary>The config group lasts as long as the cluster, and its lineage is drawn at random when it is founded.</summary>
    private static ArchiveOwner OwnerOf(ClusterCut cut)
    {
        BackupGroup first = cut.Groups.First(group => cut.ConfigGroup == default || group.Id == cut.ConfigGroup);
        return first.Lineage != 0
            ? new ArchiveOwner { Cluster = cut.Cluster, Incarnation = first.Incarnation.Value, Lineage = first.Lineage }
            : throw new RequestTimedOutException($"Not all members of group {first.Id.Value} have confirmed its founding.");
    }

    /// <returns>The time until the next round.</returns>
    private async Task<TimeSpan> RunRoundAsync()
    {
        long began = Clock.GetTimestamp();
        var cut = new ClusterCut(_client, _cancellation) { PositionsOnly = true };
        TimeSpan rest = _policy.Interval;
        _leastRest = _policy.Interval / 8;
        try
        {
            LogTime restorable = await AdvanceAsync(cut).ConfigureAwait(false);
            string? trouble = _bases.Trouble
                ?? (_tail?.MissingPoint is { } gone ? $"The object '{ArchiveNames.Point(gone)}' is missing, so a new base is being stored." : null);
            _status = new ArchiveStatus(restorable, trouble ?? "", NeedsAttention: trouble is not null, _tail?.Gaps.LastOrDefault());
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
        }

        await cut.NotifyAsync(new BackupRequest(BackupStep.Archived, Cut: 0)
        {
            Archive = _status,
            Archived = [.. _tail?.Last?.Manifest.Groups.Select(group => group.Mark) ?? []],
        }).ConfigureAwait(false);
        return rest > _leastRest ? rest : _leastRest;
    }

    /// <returns>The latest time that can be restored.</returns>
    private async Task<LogTime> AdvanceAsync(ClusterCut cut)
    {
        var now = new LogTime((ulong)Clock.GetUtcNow().ToUnixTimeMilliseconds());
        if (!await cut.DescribeAsync().ConfigureAwait(false))
        {
            throw new RequestTimedOutException(cut.Trouble);
        }

        // A store that cannot be read is found here, before any write has been held back.
        await _client.Options.Runtime.Yield();
        if (_bases.Collect() || _tail is null || Clock.GetElapsedTime(_tailReadAt) >= _policy.RecheckInterval)
        {
            _tail = null;
            await ArchiveTail.ClaimAsync(_archive, OwnerOf(cut)).ConfigureAwait(false);
            _tail = await ArchiveTail.ReadAsync(_archive).ConfigureAwait(false);
            _tailReadAt = Clock.GetTimestamp();
            _status = _status with { Restorable = _tail.Restorable, LastGap = _tail.Gaps.LastOrDefault() };
        }

        // The first base of a large cluster takes long, and the rounds that wait for it are short.
        bool isEarly = Clock.GetElapsedTime(_pointStoredAt) < _policy.Interval && !_tail.HasBase && _tail.Last is not null;
        bool isIdle = IsUnchanged(_tail.Last, cut, now);
        if (!isEarly && !isIdle)
        {
            _tail = await StorePointAsync(cut, _tail).ConfigureAwait(false);
        }

        _bases.StartIfDue(_tail);
        return isIdle && _tail.HasBase ? now : _tail.Restorable;
    }

    private static bool IsUnchanged(RestorePoint? last, ClusterCut cut, LogTime now) => last is not null
        && ArchiveTime.Between(last.Time, now).Duration() < ArchiveTime.IdleInterval
        && last.Manifest.Groups.Select(group => (group.Id, group.Digest)).SequenceEqual(cut.Groups.Select(group => (group.Id, group.Digest)));

    private async Task<ArchiveTail> StorePointAsync(ClusterCut cut, ArchiveTail tail)
    {
        BackupManifest manifest = await CutAsync(cut).ConfigureAwait(false);
        ClientRuntime runtime = _client.Options.Runtime;
        var logs = new PartWriter(_archive, ArchiveNames.PartFolder(tail.Number + 1, runtime.NextId()), _policy.PartBytes, runtime);
        await using ConfiguredAsyncDisposable closing = logs.ConfigureAwait(false);
        string? obstacle = tail.Last is null ? null : await CopyLogsAsync(cut, tail.Last.Manifest, manifest, logs).ConfigureAwait(false);
        string? trouble = _status.Trouble is "" ? null : _status.Trouble;
        RestorePoint point = tail.Next(manifest, obstacle is null ? logs.Describe() : new(), obstacle, trouble);
        await runtime.Yield();
        if (!await _archive.TryCreateAsync(ArchiveNames.Point(point.Number), point.ToMessage()).ConfigureAwait(false))
        {
            _tail = null;
            throw new RequestTimedOutException("Another node has stored the next restore point.");
        }

        _pointStoredAt = Clock.GetTimestamp();
        _bases.OnPointStored(point);
        PointStored?.Invoke(point);
        return tail with { Number = point.Number, Last = point with { Logs = new() } };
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
        catch (RequestException)
        {
            // The point after an outage is long, and each attempt uploads all of it.
            _leastRest += logs.Length >= _policy.PartBytes ? Clock.GetElapsedTime(began) : TimeSpan.Zero;
            await logs.AbandonAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<BackupManifest> CutAsync(ClusterCut cut)
    {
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
