using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Upkeep;

/// <summary>
/// Prunes and checks an archive in the background. Only its archiver's loop calls it, and only when the archive has that cluster's history.
/// </summary>
internal sealed class ArchiveUpkeep(ClientOptions client, ArchiveObjects archive, ArchivePolicy policy, CancellationToken cancellation)
{
    private const int RestPerRead = 2;

    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PruningRetryDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CheckRetryDelay = TimeSpan.FromMinutes(15);

    private readonly ArchivePruner _pruner = new(archive, policy, client.Clock);
    private readonly Job _pruning = new(client.Clock, "Old restore points could not be deleted");
    private readonly Job _check = new(client.Clock, "The archive could not be checked");
    private bool _hasNewBase;

    /// <summary>Null unless the last attempt at either job failed.</summary>
    public string? Trouble => _pruning.Trouble ?? _check.Trouble;

    /// <summary>Ends when no work is under way, with its failure if it had one.</summary>
    public Task Idle => Task.WhenAll(_pruning.Work ?? Task.CompletedTask, _check.Work ?? Task.CompletedTask);

    private LogTime Now => new((ulong)client.Clock.GetUtcNow().ToUnixTimeMilliseconds());

    public void OnBasePublished() => _hasNewBase = true;

    /// <summary>Takes note of the work that has ended, and returns whether any has.</summary>
    public bool Collect()
    {
        bool hasPruned = _pruning.Collect();
        return _check.Collect() || hasPruned;
    }

    /// <param name="mayBeFull">Whether the store has refused a write.</param>
    public bool IsPruningDue(bool mayBeFull)
    {
        TimeSpan pause = mayBeFull || _pruning.Trouble is not null ? PruningRetryDelay : policy.StalledUploadAge;
        return _pruning.HasRested(_hasNewBase ? TimeSpan.Zero : Shorter(pause, policy.BaseInterval));
    }

    /// <inheritdoc cref="ArchivePruner.PruneAsync" path="/param"/>
    public void StartPruning(string? ownUpload)
    {
        _hasNewBase = false;
        _pruning.Work = _pruner.PruneAsync(Now, ownUpload, NewRest());
    }

    public void StartCheckIfDue(ArchiveTail tail)
    {
        if (policy.CheckInterval is not { } interval || tail.Bases is not [BaseName oldest, ..])
        {
            return;
        }

        if (ArchiveTime.Between(tail.Damage.CheckedAt ?? oldest.TakenAt, Now).Duration() < interval)
        {
            // Another node may have made the check that failed here.
            _check.Trouble = null;
        }
        else if (_check.HasRested(Shorter(CheckRetryDelay, interval)))
        {
            _check.Work = CheckAsync();
        }
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private async Task CheckAsync()
    {
        ArchiveCheck check = await ArchiveCheck.OpenAsync(archive, NewRest()).ConfigureAwait(false);
        await ArchiveDamage.StoreReportAsync(archive, await check.RunAsync(Now).ConfigureAwait(false)).ConfigureAwait(false);
    }

    /// <summary>Leaves most of the time to the node's clients.</summary>
    private Func<Task> NewRest()
    {
        long workingSince = client.Clock.GetTimestamp();
        return async () =>
        {
            TimeSpan rest = Shorter(client.Clock.GetElapsedTime(workingSince) * RestPerRead, LongestRest);
            await client.Runtime.DelayAsync(rest, client.Clock, cancellation).ConfigureAwait(false);
            workingSince = client.Clock.GetTimestamp();
        };
    }

    private sealed class Job(TimeProvider clock, string failure)
    {
        private long? _endedAt;

        public Task? Work { get; set; }

        public string? Trouble { get; set; }

        public bool HasRested(TimeSpan pause) => Work is null && (_endedAt is not { } end || clock.GetElapsedTime(end) >= pause);

        public bool Collect()
        {
            if (Work is not { IsCompleted: true } ended)
            {
                return false;
            }

            Work = null;
            Trouble = BaseWriter.TroubleOf(ended, failure);
            _endedAt = clock.GetTimestamp();
            return true;
        }
    }
}
