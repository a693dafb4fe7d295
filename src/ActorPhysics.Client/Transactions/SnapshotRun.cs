using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// Reads of one moment: finds a moment for which all groups can answer, and reads everything again when one of them cannot. The moment
/// comes from the groups. The client's wall clock is never read.
/// </summary>
internal sealed class SnapshotRun(TimeProvider clock, TimeSpan timeout)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly TimeLimit _deadline = new(clock, timeout);

    /// <summary>No group ever reaches this moment, so a read at it is refused with the group's present time.</summary>
    public static LogTime Unreachable { get; } = ReadMoments.AtOrBefore(new LogTime((ulong)DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    /// <summary>Reads at a recent moment.</summary>
    public async Task<T> RunAsync<T>(Func<ReadLevel, Task<T>> read, LogTime notBefore, GroupTime groups, CancellationToken cancellation)
    {
        if (groups.Now is not { } now)
        {
            try
            {
                return await read(ReadLevel.At(Unreachable)).ConfigureAwait(false);
            }
            catch (SnapshotLostException lost)
            {
                now = lost.Refusal.Now;
                groups.Learn(now);
            }
        }

        return await RunAsync(read, notBefore, now, cancellation).ConfigureAwait(false);
    }

    /// <param name="now">A time that a group's clock has reached.</param>
    public async Task<T> RunAsync<T>(Func<ReadLevel, Task<T>> read, LogTime notBefore, LogTime now, CancellationToken cancellation)
    {
        var search = new MomentSearch(notBefore, now);
        await WaitPastAsync(search.Moment, now, cancellation).ConfigureAwait(false);
        while (true)
        {
            try
            {
                return await read(ReadLevel.At(search.Moment)).ConfigureAwait(false);
            }
            catch (SnapshotLostException lost) when (!_deadline.IsPast)
            {
                if (!search.Advance(lost.Refusal))
                {
                    await Task.Delay(Pause, clock, cancellation).ConfigureAwait(false);
                    await WaitPastAsync(search.Moment, lost.Refusal.Now, cancellation).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>An idle group's time lags behind its clock, so no wait is longer than one step before the group is asked again.</summary>
    private Task WaitPastAsync(LogTime moment, LogTime now, CancellationToken cancellation) => now > moment
        ? Task.CompletedTask
        : Task.Delay(TimeSpan.FromMilliseconds(Math.Min(moment.MillisecondsSince(now), ReadMoments.StepMs) + 1), clock, cancellation);
}
