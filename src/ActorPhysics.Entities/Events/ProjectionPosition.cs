using System.Globalization;
using ActorPhysics.Client.Streams;

namespace ActorPhysics.Entities.Events;

/// <summary>The events that a projection has applied. While transactions overlap in the feed, no offset alone has each of them whole.</summary>
/// <param name="Offset">All events before it are applied.</param>
/// <param name="Ahead">The entities that are applied further: the last event's number by the hash of the key.</param>
internal sealed record ProjectionPosition(FeedOffset Offset, IReadOnlyDictionary<ulong, long> Ahead)
{
    // Release 0.4.0 refuses a token with this part, and so does not apply those events again.
    private const string AheadMark = "~ahead:";

    public static async Task<ProjectionPosition> ParseAsync(EventFeed feed, ProjectionRow row, CancellationToken cancellation)
    {
        string[] parts = row.Token.Split(AheadMark, 2);
        FeedOffset offset = await feed.ParseAsync(parts[0], cancellation).ConfigureAwait(false);
        Dictionary<ulong, long> ahead = parts[1..].SelectMany(list => list.Split(',')).Select(pair => pair.Split('=')).ToDictionary(
            pair => ulong.Parse(pair[0], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture),
            pair => long.Parse(pair[1], CultureInfo.InvariantCulture));
        return new(row.Token.Length > 0 && FeedHistory.TryParse(row.History, out FeedHistory? history) ? offset.With(history) : offset, ahead);
    }

    /// <param name="stored">An event after the offset.</param>
    public bool HasApplied(StoredEvent stored) => stored.Row.Number <= Ahead.GetValueOrDefault(stored.KeyHash);

    /// <param name="stored">The next event of its entity, anywhere after the offset.</param>
    public ProjectionPosition With(StoredEvent stored) =>
        new(Offset.With(stored.After.History), new Dictionary<ulong, long>(Ahead) { [stored.KeyHash] = stored.Row.Number });

    public ProjectionRow ToRow(EventFeed feed, int version)
    {
        string ahead = string.Join(',', Ahead.Select(each => string.Create(CultureInfo.InvariantCulture, $"{each.Key:x}={each.Value}")));
        string token = feed.TokenOf(Offset.With(FeedHistory.Unknown));
        return new ProjectionRow(version, ahead is "" ? token : token + AheadMark + ahead, Offset.History.ToString());
    }
}
