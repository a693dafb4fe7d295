using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>Finds out whether a space still has the history that a reader has followed. See docs/design/streams.md.</summary>
internal abstract class FeedCheck(FeedSource source)
{
    /// <summary>Whether the anchors cover all that the reader has learned. A position in a gap between epochs then shows no loss of that.</summary>
    public virtual bool AnchorsSuffice => false;

    /// <summary>What another reader has confirmed. Its founding holds under the same circumstances.</summary>
    public FeedHistory Known { get; init; } = FeedHistory.Unknown;

    protected FeedSource Source => source;

    /// <summary>Null if the reader makes nothing of the entry.</summary>
    public abstract FeedAnchor? AnchorOf(FeedEntry entry);

    /// <summary>The exception that tells the reader of a loss.</summary>
    /// <param name="resume">Goes on with the present history.</param>
    public abstract Exception Loss(FeedOffset resume);

    /// <summary>Returns the offset's history with the present founding; null if it is lost.</summary>
    /// <param name="clocks">Each shard's answer at the start of a pass.</param>
    public async Task<FeedHistory?> ConfirmAsync(FeedOffset offset, ShardAnswer[] clocks, CancellationToken cancellation)
    {
        FeedHistory history = offset.History;
        string circumstances = CircumstancesOf(clocks);
        if (history.CheckedUnder == circumstances)
        {
            return history;
        }

        FeedFounding? founding = Known.CheckedUnder == circumstances
            ? Known.Founding
            : await ReadFoundingAsync(clocks[0].Range, cancellation).ConfigureAwait(false);
        if (AreRivals(history.Founding, founding))
        {
            return null;
        }

        if (history.IsUnknown && offset != FeedOffset.Start && !await IsPlausibleAsync(offset, cancellation).ConfigureAwait(false))
        {
            return null;
        }

        foreach (FeedAnchor anchor in history.Anchors)
        {
            if (!await HasAsync(anchor, cancellation).ConfigureAwait(false))
            {
                return null;
            }
        }

        return history with { Founding = founding ?? history.Founding, CheckedUnder = circumstances };
    }

    protected static uint DigestOf(EventRecord record) => unchecked((uint)HashPoint.Of(record.Data.Span).Value);

    /// <summary>Whether the entry is still there, or was removed on purpose.</summary>
    protected abstract Task<bool> HasAsync(FeedAnchor anchor, CancellationToken cancellation);

    /// <summary>Judges an offset of an earlier release, which has only positions.</summary>
    protected virtual Task<bool> IsPlausibleAsync(FeedOffset offset, CancellationToken cancellation) => Task.FromResult(true);

    /// <summary>A restore or a forced recovery begins another incarnation at a higher epoch. That may still have all that was read.</summary>
    private static bool AreRivals(FeedFounding? known, FeedFounding? present)
    {
        if (known is null || present is null || known.Group != present.Group)
        {
            return false;
        }

        return known.Incarnation == present.Incarnation ? known.Lineage != present.Lineage : present.ConfigEpoch <= known.ConfigEpoch;
    }

    /// <summary>No entry is lost while the same leaders answer over the same connections. Epochs alone come again on an older disk.</summary>
    private string CircumstancesOf(ShardAnswer[] clocks)
    {
        string leaders = string.Join(' ', clocks.Select(shard => shard.Reply.Frontier with { Index = default }));
        ClientCore core = source.Client.GetCore();
        lock (core.Gate)
        {
            return $"{leaders} {core.Links.Max(link => (long?)link.ConnectionNumber)}";
        }
    }

    /// <summary>A node names a group's lineage in its answers to a causal session.</summary>
    private async Task<FeedFounding?> ReadFoundingAsync(KeyRange shard, CancellationToken cancellation)
    {
        var session = new CausalSession();
        var space = new SpaceClient(source.Client.WithSession(session), source.Space.Space);
        byte[] query = source.Encode(new StreamRequest { ReadClock = true });
        IReadOnlyList<ShardAnswer> answers =
            await space.ReadShardsAsync(shard, query, ReadLevel.Strong, source.Timeout, cancellation).ConfigureAwait(false);
        Coordinate at = answers[0].Reply.Frontier;
        return session.Token.Frontiers.FirstOrDefault(each => each.Group == at.Group) is { Lineage: not 0 } log
            ? new FeedFounding { Group = at.Group.Value, Incarnation = log.Incarnation, Lineage = log.Lineage, ConfigEpoch = at.ConfigEpoch.Value }
            : null;
    }
}
