using System.Runtime.CompilerServices;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Streams;
using static ActorPhysics.Client.Streams.StreamMapping;

namespace ActorPhysics.Client.Streams;

/// <summary>
/// The feeds of a space with one shard, whose offsets are single numbers; 0 is the start. It skips cliffs. With several shards it throws <see cref="NotSupportedException"/>.
/// </summary>
internal sealed class NumberedFeed(FeedSource source)
{
    /// <summary>The number after all events appended so far.</summary>
    public async Task<long> FindEndAsync(CancellationToken cancellation) =>
        await FindNumberingAsync(cancellation).ConfigureAwait(false) is { } numbering ? numbering.LastOf(await ReadClockAsync(cancellation).ConfigureAwait(false)) : 0;

    /// <exception cref="ArgumentException">The number is outside those that the space has given out, or its event was lost.</exception>
    public async IAsyncEnumerable<(StreamEvent Event, long Number)> ReadAsync(string? tag, long after, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        FeedNumbering? found = await FindNumberingAsync(cancellation).ConfigureAwait(false);
        FeedOffset start = after == 0 ? FeedOffset.Start : Locate(found, after);
        if (found is null && !isLive)
        {
            yield break;
        }

        FeedNumbering numbering = found ?? new((await Names(isLive: true).ReadAsync(cancellation).FirstAsync(cancellation).ConfigureAwait(false)).Clock);
        var reader = new FeedReader(source, tag is null ? new ReadFeed() : new ReadFeed { Tag = Utf8(tag) }, start, isLive)
        {
            NeedsOneShard = true,
            OnLostOffset = kept => throw UnknownOffset(after, $"Rebuild the projection, or undo what it made of the events after offset {numbering.LastOf(kept)} and resume there."),
        };
        List<FeedEntry> sameClock = [];
        await foreach (FeedEntry entry in reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            sameClock.Add(entry);
            if ((await reader.PeekAsync(cancellation).ConfigureAwait(false))?.Clock == entry.Clock)
            {
                continue;
            }

            foreach ((long number, FeedEntry each) in numbering.Number(sameClock, after).Where(each => each.Entry.Event is not null))
            {
                after = number;
                yield return (ToEvent(each.Stream.ToStringUtf8(), each.Event), number);
            }

            sameClock.Clear();
        }
    }

    /// <summary>The offset before all entries with the clock of a number.</summary>
    private FeedOffset Locate(FeedNumbering? found, long number) => found is { } numbering && number >= numbering.Origin
        ? new FeedOffset([KeyRange.All], [new UInt128(numbering.ClockOf(number), 0)])
        : throw UnknownOffset(number, "Reset the projection's offset.");

    private ArgumentException UnknownOffset(long offset, string remedy) => new(
        $"The space '{source.Space.Space}' has no sequence offset {offset}. It is another journal's, or that of an event which a restore, "
        + $"a forced recovery or a return to older disks has lost. {remedy}");

    // The feed of names keeps the position of a stream's first event, also once that is deleted.
    private async Task<FeedNumbering?> FindNumberingAsync(CancellationToken cancellation) =>
        await Names(isLive: false).ReadAsync(cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false) is { } first ? new FeedNumbering(first.Clock) : null;

    private async Task<ulong> ReadClockAsync(CancellationToken cancellation) =>
        (ulong)((await Names(isLive: false).FindEndAsync(cancellation).ConfigureAwait(false)).Segments()[0].Position >> 64);

    private FeedReader Names(bool isLive) => new(source with { PageSize = 1 }, new ReadFeed { Names = true }, FeedOffset.Start, isLive) { NeedsOneShard = true };
}
