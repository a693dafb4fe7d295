using ActorPhysics.Akka.Protos;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Compares what the two sides have stored of one persistence id, event by event and snapshot by snapshot.</summary>
internal sealed class EntityComparison(PluginAccess source, PluginAccess target, CopyCodec codec, string id, CancellationToken cancellation)
{
    public bool IgnoresManifests { get; init; }

    public bool IgnoresTimestamps { get; init; }

    /// <returns>What both sides hold.</returns>
    /// <exception cref="InvalidDataException">Names the first difference.</exception>
    public async Task<(long Events, long Snapshots)> RunAsync()
    {
        (long copied, long highest) = (await HighestAsync(target).ConfigureAwait(false), await HighestAsync(source).ConfigureAwait(false));
        if (copied != highest)
        {
            throw new InvalidDataException($"the source's highest sequence number is {highest}, and the target's is {copied}");
        }

        long events = await CompareAsync("event", side => EventsAsync(side, highest), each => each.SequenceNr, DifferenceOf).ConfigureAwait(false);
        return (events, await CompareAsync("snapshot", side => side.SnapshotsAsync(id, cancellation), each => each.Metadata.SequenceNr, DifferenceOf).ConfigureAwait(false));
    }

    // Akka.Persistence.Sql stores no adapter manifest, and replays the serializer's in its place.
    private static string AdapterManifestOf(CopiedEvent stored) => stored.Manifest == stored.Payload.Manifest ? "" : stored.Manifest;

    private async Task<long> HighestAsync(PluginAccess side) => (await side.ReadAsync(id, 1, long.MaxValue, max: 1, cancellation).ConfigureAwait(false)).Highest;

    private async IAsyncEnumerable<CopiedEvent> EventsAsync(PluginAccess side, long highest)
    {
        await foreach (List<CopiedEvent> page in side.PagesAsync(id, 1, highest, cancellation).ConfigureAwait(false))
        {
            foreach (CopiedEvent each in page)
            {
                yield return each;
            }
        }
    }

    private async Task<long> CompareAsync<T>(string kind, Func<PluginAccess, IAsyncEnumerable<T>> read, Func<T, long> numberOf, Func<T, T, string?> differenceOf)
    {
        long count = 0;
        IAsyncEnumerator<T> copies = read(target).GetAsyncEnumerator(cancellation);
        await using (copies.ConfigureAwait(false))
        {
            await foreach (T original in read(source).ConfigureAwait(false))
            {
                string? problem = !await copies.MoveNextAsync().ConfigureAwait(false) ? "is missing in the target"
                    : numberOf(copies.Current) != numberOf(original) ? $"is next in the source, but {kind} {numberOf(copies.Current)} in the target"
                    : differenceOf(original, copies.Current);
                count += problem is null ? 1 : throw new InvalidDataException($"{kind} {numberOf(original)} {problem}");
            }

            return await copies.MoveNextAsync().ConfigureAwait(false) ? throw new InvalidDataException($"{kind} {numberOf(copies.Current)} is only in the target") : count;
        }
    }

    private string? DifferenceOf(CopiedEvent original, CopiedEvent copy) => DifferenceOf(original.Payload, copy.Payload)
        ?? (!original.Tags.ToHashSet(StringComparer.Ordinal).SetEquals(copy.Tags) ? "has other tags in the target"
            : !IgnoresManifests && AdapterManifestOf(original) != AdapterManifestOf(copy)
                ? $"has lost its event adapter's manifest in the target; if no adapter reads it, set {nameof(PersistenceCopy.IgnoreManifests)}"
            : DifferenceOf(original.Timestamp, copy.Timestamp));

    private string? DifferenceOf(StoredSnapshot original, StoredSnapshot copy) =>
        DifferenceOf(original.Payload, copy.Payload) ?? DifferenceOf(original.Metadata.Timestamp.Ticks, copy.Metadata.Timestamp.Ticks);

    private string? DifferenceOf(SerializedObject original, SerializedObject copy) =>
        original.Equals(copy) || codec.Comparable(original).Equals(codec.Comparable(copy)) ? null : "has other bytes, or another serializer or manifest, in the target";

    private string? DifferenceOf(long originalTimestamp, long copiedTimestamp) => IgnoresTimestamps || originalTimestamp <= 0 || originalTimestamp == copiedTimestamp
        ? null
        : $"has another timestamp in the target; if nothing reads it, set {nameof(PersistenceCopy.IgnoreTimestamps)}";
}
