using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>Replays in windows of a few MiB. Akka.Persistence.Sql alone loads 1,000 rows at a time, and one row of a replica can hold megabytes.</summary>
/// <param name="replay">Replays the messages from one number through another.</param>
internal sealed class WindowedReplay(Func<long, long, Action<IPersistentRepresentation>, Task> replay)
{
    private const int FirstRows = 8;
    private const int MaxRows = 256;
    private const int WindowBytes = 4 * 1024 * 1024;

    public async Task RunAsync(long from, long to, Action<IPersistentRepresentation> visit)
    {
        for (long rows = FirstRows; from <= to;)
        {
            (long last, long largest) = (Math.Min(to, from + rows - 1), 0);
            await replay(from, last, message =>
            {
                largest = Math.Max(
                    largest, 1 + (message.Payload is RecordsAppended appended
                        ? PersistedRun.Of(appended, message.SequenceNr).Bytes : 0));
                visit(message);
            }).ConfigureAwait(false);
            from = last + 1;
            if (largest > 0)
            {
                rows = Math.Clamp(WindowBytes / largest, 1, Math.Min(MaxRows, 2 * rows));
            }
            else if (await EndOfGapAsync(last, to).ConfigureAwait(false) is var end && end >= from)
            {
                // The search may have missed rows within the gap, so it is read too.
                await replay(from, end, visit).ConfigureAwait(false);
                from = end + 1;
            }
        }
    }

    /// <summary>Bisects for a number near the end of the deleted messages.</summary>
    private async Task<long> EndOfGapAsync(long missing, long present)
    {
        while (present - missing >= FirstRows)
        {
            (long middle, bool isFound) = (missing + ((present - missing) / 2), false);
            await replay(middle, middle, _ => isFound = true).ConfigureAwait(false);
            (missing, present) = isFound ? (missing, middle) : (middle, present);
        }

        return missing;
    }
}
