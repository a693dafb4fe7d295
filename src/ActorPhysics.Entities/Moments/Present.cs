using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Moments;

/// <summary>
/// Reads the shards as they are, which needs no wait and no log entry. If <see cref="ConfirmAsync"/> finds that
/// nothing of it has changed, all reads show the instant at which the last one ended.
/// </summary>
internal sealed class Present(EntityCaller caller) : IShardView
{
    private readonly (KeyRange Range, ulong Clock)[] _clocksBefore = caller.Pages.Clocks;
    private ReadLog? _log;
    private int _rounds;
    private bool _mayTearTransaction;

    /// <summary>Whether it has read so much that any change spoils it.</summary>
    public bool IsLong => _log is { IsFull: true };

    public async Task<(KeyRange Range, ScanPage Page)[]> ScanAsync(
        Scan scan, TimeLimit deadline, CancellationToken cancellation)
    {
        (KeyRange Range, ScanPage Page)[] pages = await caller.Pages
            .ScanAsync(scan, ReadLevel.Strong, deadline.Remaining, cancellation).ConfigureAwait(false);
        if (Array.Exists(pages, static each => each.Page.IsIndexIncomplete))
        {
            return pages;
        }

        _rounds++;
        _log ??= new ReadLog(caller, scan.Prefix);
        _log.Add(scan, pages);

        // A transaction that a shard had applied before this round was prepared in all, and so each has awaited it.
        _mayTearTransaction |= !Array.TrueForAll(pages, each => Array.Exists(
            _clocksBefore, before => before.Range == each.Range && each.Page.LastDecided <= before.Clock));
        return Array.TrueForAll(pages, static each => each.Page.HasClock)
            && _log is not { IsFull: true, HasMoved: true }
            ? pages
            : throw Changed();
    }

    /// <summary>Call it after the last read.</summary>
    /// <param name="isPage">Whether it is enough that the result shows each transaction whole or not at all.</param>
    public async Task ConfirmAsync(bool isPage, TimeLimit deadline, CancellationToken cancellation)
    {
        bool isCertain = _log is null
            || (!_log.HasMoved && (_rounds > 1 || _log.Shards == 1))
            || (isPage && _rounds == 1 && !_mayTearTransaction);
        if (!isCertain && !await _log!.IsCurrentAsync(ReadLevel.Strong, deadline, cancellation).ConfigureAwait(false))
        {
            throw Changed();
        }
    }

    private static EntityException Changed() => new(EntityFailure.Cliff, "A shard has changed.");
}
