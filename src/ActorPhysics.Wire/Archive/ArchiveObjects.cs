using Google.Protobuf;

namespace ActorPhysics.Wire.Archive;

/// <summary>
/// Reads and writes the objects of one archive. A failing store throws <see cref="IOException"/>, and a damaged or missing object
/// <see cref="InvalidDataException"/>.
/// </summary>
internal sealed class ArchiveObjects(IArchiveStore store, CancellationToken cancellation)
{
    public string Location => store.Location;

    /// <inheritdoc cref="IArchiveStore.TryCreateAsync"/>
    public Task<bool> TryCreateAsync(string name, ReadOnlySpan<byte> content) =>
        store.TryCreateAsync(name, ArchiveEnvelope.Seal(name, content), cancellation);

    /// <summary>Stores the message unless the name exists, and returns what has that name now.</summary>
    public async Task<T> CreateOrReadAsync<T>(string name, T message, MessageParser<T> parser)
        where T : IMessage<T> =>
        await TryCreateAsync(name, message.ToByteArray()).ConfigureAwait(false)
            ? message
            : parser.ParseFrom(await ReadAsync(name).ConfigureAwait(false));

    /// <returns>Null if there is no such object.</returns>
    public async Task<byte[]?> FindAsync(string name) =>
        await store.ReadAsync(name, cancellation).ConfigureAwait(false) is { } stored ? ArchiveEnvelope.Open(name, stored) : null;

    public async Task<byte[]> ReadAsync(string name) =>
        await FindAsync(name).ConfigureAwait(false) ?? throw new InvalidDataException($"The object '{name}' is missing.");

    public async Task<RestorePoint> ReadPointAsync(ulong number) =>
        RestorePoint.FromMessage(number, Protos.ArchivePoint.Parser.ParseFrom(await ReadAsync(ArchiveNames.Point(number)).ConfigureAwait(false)));

    /// <summary>Says where the base's backup file lies.</summary>
    public async Task<Protos.ArchivedBytes> ReadBaseAsync(BaseName name) =>
        Protos.ArchivedBytes.Parser.ParseFrom(await ReadAsync(name.ToString()).ConfigureAwait(false));

    public Task<IReadOnlyList<string>> ListAsync(string folder) => store.ListAsync(folder, cancellation);

    /// <summary>The oldest comes first.</summary>
    public async Task<List<BaseName>> ListBasesAsync() =>
        [.. (await ListAsync(ArchiveNames.Bases).ConfigureAwait(false)).Select(BaseName.Parse).OfType<BaseName>()];

    /// <summary>The highest number of a point; that of the newest base if no point is left, and 0 in an empty archive.</summary>
    public async Task<ulong> FindLastPointAsync(IReadOnlyList<BaseName> bases)
    {
        if (bases is not [.., BaseName newest])
        {
            return await HighestInAsync(ArchiveNames.Points).ConfigureAwait(false) ?? 0;
        }

        ulong last = Math.Max(newest.After, await HighestInAsync(ArchiveNames.PointFolder(newest.After)).ConfigureAwait(false) ?? 0);
        while (await HighestInAsync(ArchiveNames.PointFolder(last + ArchiveNames.PointsPerFolder)).ConfigureAwait(false) is { } higher
            && higher > last)
        {
            last = higher;
        }

        return last;
    }

    public Task DeleteAsync(string name) => store.DeleteAsync(name, cancellation);

    private async Task<ulong?> HighestInAsync(string folder) => (await ListAsync(folder).ConfigureAwait(false)).Max(ArchiveNames.PointOf);
}
