using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Moments;

/// <summary>
/// The moment of a stream of results, which cannot begin again. It is kept while the reader pauses. If the shards lose
/// it, a later one takes its place, provided that what was read so far is the same there.
/// </summary>
internal sealed class LastingMoment : IShardView, IDisposable
{
    private readonly EntityCaller _caller;
    private readonly ITimer _renewal;
    private volatile Moment? _moment;
    private ReadLog? _log;

    public LastingMoment(EntityCaller caller)
    {
        _caller = caller;
        _renewal = caller.Clock.CreateTimer(
            _ => _ = RenewAsync(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        while (true)
        {
            if (await TryScanAsync(scan, deadline, cancellation).ConfigureAwait(false) is { } pages)
            {
                return pages;
            }

            if (deadline.IsPast)
            {
                throw new RequestTimedOutException("The shards did not keep a moment for the query.");
            }
        }
    }

    public void Dispose() => _renewal.Dispose();

    private async Task<(KeyRange Range, ScanPage Page)[]?> TryScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        try
        {
            if ((_moment ?? await TryTakeAsync(deadline, cancellation).ConfigureAwait(false)) is { } moment)
            {
                (KeyRange Range, ScanPage Page)[] pages =
                    await moment.ScanAsync(scan, deadline, cancellation).ConfigureAwait(false);
                if (Array.Exists(pages, static each => each.Page.IsIndexIncomplete))
                {
                    _moment = null;
                }
                else
                {
                    (_log ??= new ReadLog(_caller, scan.Prefix)).Add(scan, pages);
                }

                return pages;
            }
        }
        catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
        {
            _moment = null;
            return null;
        }

        throw new EntityException(
            EntityFailure.Cliff,
            "The query's moment is no longer kept, and its results have changed since. A moment ends after 15 "
            + "minutes, and when a shard splits, moves or fails over. Start again, or read pages with ReadAsync, "
            + "which go on from any token.");
    }

    /// <summary>Null if the new moment would not fit what was read.</summary>
    private async Task<Moment?> TryTakeAsync(TimeLimit deadline, CancellationToken cancellation)
    {
        Moment next = await Moment.TakeAsync(_caller, deadline, cancellation).ConfigureAwait(false);
        if (_log is { } log && !await next
            .ReadAsync(level => log.IsCurrentAsync(level, deadline, cancellation), deadline, cancellation)
            .ConfigureAwait(false))
        {
            return null;
        }

        _moment = next;
        _renewal.Change(Moment.RenewalInterval, Timeout.InfiniteTimeSpan);
        return next;
    }

    /// <summary>It ends with the moment, so a reader that is never disposed leaves no timer behind for good.</summary>
    private async Task RenewAsync()
    {
        var limit = new TimeLimit(_caller.Clock, Moment.RenewalInterval);
        Task renewed = _moment?.RenewAsync(limit, CancellationToken.None) ?? Task.FromCanceled(new(canceled: true));
        await renewed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (renewed.IsCompletedSuccessfully || renewed.Exception?.InnerException is RequestTimedOutException)
        {
            _renewal.Change(Moment.RenewalInterval, Timeout.InfiniteTimeSpan);
        }
    }
}
