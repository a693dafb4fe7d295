using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Entities;

/// <summary>
/// Keeps the work that an import repeats from reaching entities that it has yet to put back, and warns where it cannot. Not thread-safe.
/// </summary>
/// <param name="pausesTimers">Whether the timers should stand still from the first put-back on.</param>
internal sealed class ImportedRepeats(EntityCaller caller, bool pausesTimers)
{
    private static readonly TimeSpan StatusPatience = TimeSpan.FromSeconds(2);

    private TimerPause? _pause;
    private bool _hasCheckedVersions;

    /// <summary>Call before the line is sent.</summary>
    /// <exception cref="RequestException">The timers could not be paused.</exception>
    public async ValueTask PrepareForAsync(EntityLine line, CancellationToken cancellation)
    {
        if (pausesTimers && _pause is null && line.Contents is not null)
        {
            _pause = new TimerPause(caller, line.Key);
            await _pause.BeginAsync(cancellation);
        }

        if (_hasCheckedVersions || !RepeatingLines.Repeats(line.Contents))
        {
            return;
        }

        _hasCheckedVersions = true;
        if (await HasOutdatedShardAsync(cancellation))
        {
            await Console.Error.WriteLineAsync(
                "Some shards do not run this release on all their nodes yet. Their entities send no message again that was under way at the "
                + "backup, and ignore repeated ones although they are put back. Correct the states that such messages have reached.");
        }
    }

    /// <summary>Call once each line has been applied or refused. Returns false if it has found that the timers stay paused.</summary>
    /// <exception cref="RequestException">The timers could not be resumed.</exception>
    public async Task<bool> FinishAsync(CancellationToken cancellation) => _pause is null || await _pause.EndAsync(cancellation);

    /// <summary>Call at any end of the import.</summary>
    public void WarnIfPaused()
    {
        if (_pause is { IsOwn: true })
        {
            Console.Error.WriteLine(
                "The timers of all entities stay paused, since only a part may be put back. Run the import again, or give it up with "
                + "'actorphysics outbox resume --timers'.");
        }
    }

    private async Task<bool> HasOutdatedShardAsync(CancellationToken cancellation)
    {
        ShardMap map = await caller.MapAsync(caller.Client.Options.RequestTimeout, cancellation);
        HashSet<GroupId> shards = [.. map.Shards.Select(shard => shard.Group)];
        List<NodeReport> reports = await caller.Client.SurveyAsync(StatusPatience, cancellation);

        // A replica may lag, and a new shard has version 1 for a moment.
        return reports.SelectMany(report => report.Status?.Groups ?? []).Where(status => shards.Contains(status.Group))
            .GroupBy(status => status.Group, status => status.MachineVersion)
            .Any(versions => versions.Max() is > 1 and < EntityRequests.KeptLettersVersion);
    }
}
