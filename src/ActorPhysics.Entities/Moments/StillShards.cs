using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Moments;

/// <summary>
/// Reads the present, for as long as no shard changes. That needs no wait and no log entry. Invariant: each shard has
/// had the same clock in all rounds, so all rounds show the instant at which the first one ended.
/// </summary>
internal sealed class StillShards(EntityCaller caller) : IShardView
{
    private (KeyRange Range, ScanPage Marks)[]? _first;

    // Null unless a second round is owed.
    private Scan? _unconfirmed;

    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        (KeyRange Range, ScanPage Page)[] pages =
            await caller.ScanAsync(scan, ReadLevel.Strong, deadline.Remaining, cancellation).ConfigureAwait(false);
        if (Array.Exists(pages, static each => each.Page.IsIndexIncomplete))
        {
            return pages;
        }

        // The sweep moves a state's index rows without a tick of the clock, but not without a new stamp.
        (KeyRange, ScanPage)[] marks = Array.ConvertAll(
            pages, static each =>
                (each.Range, new ScanPage { Clock = each.Page.Clock, Stamps = { each.Page.Stamps } }));
        _unconfirmed = _first is null && pages.Length > 1 ? new Scan { Prefix = scan.Prefix, Limit = 1 } : null;
        _first ??= marks;
        return _first.SequenceEqual(marks) && Array.TrueForAll(pages, static each => each.Page.HasClock)
            ? pages
            : throw new EntityException(EntityFailure.Cliff, "A shard has changed.");
    }

    /// <summary>Call it after the last read.</summary>
    public Task ConfirmAsync(TimeLimit deadline, CancellationToken cancellation) =>
        _unconfirmed is null ? Task.CompletedTask : ScanAsync(_unconfirmed, deadline, cancellation);
}
