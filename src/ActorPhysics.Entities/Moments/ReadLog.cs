using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Moments;

/// <summary>
/// Notes what the scans of one prefix have read, and finds out from the shards' feeds whether any of it has changed
/// since. For one caller at a time. See docs/design/snapshot-reads.md.
/// </summary>
internal sealed class ReadLog(EntityCaller caller, ByteString prefix)
{
    private const int MaxNotes = 4096;

    // The first page of each shard, without its rows.
    private readonly List<(KeyRange Range, ScanPage Marks)> _shards = [];
    private readonly List<(Scan Scan, ByteString? End)> _scans = [];
    private readonly HashSet<ByteString> _keys = [];

    /// <summary>Whether a shard has shown two clocks, or its range has changed.</summary>
    public bool HasMoved { get; private set; }

    /// <summary>Whether it has stopped taking notes, so that any change under the prefix counts.</summary>
    public bool IsFull => _scans.Count + _keys.Count >= MaxNotes;

    public int Shards => _shards.Count;

    public void Add(Scan scan, (KeyRange Range, ScanPage Page)[] pages)
    {
        bool isFirst = _shards.Count == 0;
        foreach ((KeyRange range, ScanPage page) in pages)
        {
            // The sweep moves a state's index rows without a tick of the clock, but not without a new stamp.
            var marks = new ScanPage { Clock = page.Clock, Stamps = { page.Stamps } };
            ScanPage? first = _shards.Find(each => each.Range == range).Marks;
            HasMoved |= !isFirst && !marks.Equals(first);
            if (first is null)
            {
                _shards.Add((range, marks));
            }

            if (!IsFull)
            {
                _scans.Add((scan.Clone(), page.HasMore ? EntityScan.EndOf(page) : null));
                _keys.UnionWith(page.Rows.Concat(page.Outdated).Select(static row => row.Key));
            }
        }
    }

    /// <summary>True only if each page has been right at all times from its read until this one.</summary>
    public async Task<bool> IsCurrentAsync(ReadLevel level, TimeLimit deadline, CancellationToken cancellation)
    {
        (KeyRange Range, ScanPage Page)[] changes;
        try
        {
            changes = await caller.Pages
                .ScanAsync(prefix, ChangesOf, level, deadline.Remaining, cancellation).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.Refused)
        {
            // Another replica may answer than the first time, and one of release 0.6.0 does not know this scan.
            return false;
        }

        // The rows of another build's states may lie elsewhere than this build would look.
        bool hasOneStamp = _shards.Concat(changes).SelectMany(static each => each.Item2.Stamps)
            .DistinctBy(static row => row.Stamp).Count() <= 1;
        return Array.TrueForAll(changes, each => !each.Page.HasMore && (hasOneStamp && !IsFull
            ? !each.Page.Rows.Any(MayAlterResult)
            : each.Page.Rows.Count == 0 && (hasOneStamp || HasSameStamps(each.Range, each.Page))));
    }

    private Scan? ChangesOf(KeyRange range) =>
        _shards.Where(each => each.Range.Intersect(range) is not null).Min(static each => (ulong?)each.Marks.Clock)
            is { } since
            ? new Scan { Prefix = prefix, Limit = 1, ChangedSince = since }
            : null;

    private bool HasSameStamps(KeyRange range, ScanPage page) =>
        _shards.Exists(each => each.Range == range && each.Marks.Stamps.Equals(page.Stamps));

    private bool MayAlterResult(EntityRow change) => _keys.Contains(change.Key) || _scans.Exists(
        each => ScanRules.Select(each.Scan, change.Key, change.State) is { } row
            && (each.End is null || EntityScan.KeyOrder.Compare(EntityScan.PlaceOf(row), each.End) <= 0));
}
