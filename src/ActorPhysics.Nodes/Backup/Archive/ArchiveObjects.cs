using System.Buffers;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>
/// Reads and writes the objects of one archive. A failing store or a missing key throws <see cref="IOException"/>, and a damaged or
/// missing object <see cref="InvalidDataException"/>.
/// </summary>
internal sealed class ArchiveObjects(IArchiveStore store, CancellationToken cancellation)
{
    private const int DeletesAtOnce = 16;

    /// <summary>For a restore, which reads thousands of objects and would start over after one failure.</summary>
    public static IReadOnlyList<TimeSpan> PatientRetries { get; } = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(15)];

    public string Location => store.Location;

    public BackupKeys Keys { get; init; } = BackupKeys.None;

    /// <summary>Whether it has read data that was stored without encryption.</summary>
    public bool HasReadUnencrypted { get; private set; }

    /// <summary>The waits before each further attempt at a read that fails.</summary>
    public IReadOnlyList<TimeSpan> ReadRetries { get; init; } = [];

    public bool RefusesUnencrypted { get; private init; }

    /// <summary>The same archive for a reader that takes unencrypted data for damage.</summary>
    public ArchiveObjects OnlyEncrypted() => new(store, cancellation) { Keys = Keys, ReadRetries = ReadRetries, RefusesUnencrypted = true };

    /// <inheritdoc cref="IArchiveStore.TryCreateAsync"/>
    public Task<bool> TryCreateAsync(string name, ReadOnlySpan<byte> content)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(ArchiveEnvelope.MaxLengthOf(content.Length));
        int length = ArchiveEnvelope.Seal(name, content, buffer);
        if (Keys.Current is not { } key || !ArchiveNames.HoldsData(name))
        {
            return StoreAsync(name, buffer, length);
        }

        byte[] encrypted = ArrayPool<byte>.Shared.Rent(SegmentCipher.MaxLengthOf(length));
        length = ArchiveEnvelope.Encrypt(name, buffer.AsSpan(0, length), key, encrypted);
        ArrayPool<byte>.Shared.Return(buffer);
        return StoreAsync(name, encrypted, length);
    }

    /// <inheritdoc cref="IArchiveStore.TryCreateAsync"/>
    public Task<bool> TryCreateAsync(string name, IMessage message)
    {
        int length = message.CalculateSize();
        byte[] encoded = ArrayPool<byte>.Shared.Rent(length);
        message.WriteTo(encoded.AsSpan(0, length));
        Task<bool> created = TryCreateAsync(name, encoded.AsSpan(0, length));
        ArrayPool<byte>.Shared.Return(encoded);
        return created;
    }

    /// <summary>Stores the message unless the name exists, and returns what has that name now.</summary>
    public async Task<T> CreateOrReadAsync<T>(string name, T message, MessageParser<T> parser)
        where T : IMessage<T> =>
        await TryCreateAsync(name, message).ConfigureAwait(false)
            ? message
            : parser.ParseFrom(await ReadAsync(name).ConfigureAwait(false));

    /// <returns>Null if there is no such object.</returns>
    public async Task<byte[]?> FindAsync(string name)
    {
        if (await ReadStoredAsync(name).ConfigureAwait(false) is not { } stored)
        {
            return null;
        }

        if (stored.AsSpan().StartsWith(SegmentCipher.ObjectMagic))
        {
            return ArchiveEnvelope.Open(name, ArchiveEnvelope.Decrypt(name, stored, Keys));
        }

        byte[] content = ArchiveEnvelope.Open(name, stored);
        if (ArchiveNames.HoldsData(name))
        {
            if (RefusesUnencrypted)
            {
                throw new InvalidDataException($"The object '{name}' is not encrypted, so it has been replaced since this restore checked it.");
            }

            HasReadUnencrypted = true;
        }

        return content;
    }

    public async Task<byte[]> ReadAsync(string name) =>
        await FindAsync(name).ConfigureAwait(false) ?? throw new InvalidDataException($"The object '{name}' is missing.");

    /// <returns>Null if the object is missing or damaged.</returns>
    public async Task<T?> FindWholeAsync<T>(string name, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        try
        {
            return await FindAsync(name).ConfigureAwait(false) is { } content ? parser.ParseFrom(content) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <inheritdoc cref="FindWholeAsync"/>
    public Task<Wire.Protos.ArchiveOwner?> FindOwnerAsync() => FindWholeAsync(ArchiveNames.Owner, Wire.Protos.ArchiveOwner.Parser);

    /// <returns>Null if the point is missing, damaged, or not that owner's.</returns>
    public async Task<RestorePoint?> FindPointAsync(ulong number, Wire.Protos.ArchiveOwner? owner)
    {
        if (await FindWholeAsync(ArchiveNames.Point(number), Wire.Protos.ArchivePoint.Parser).ConfigureAwait(false) is not { } message)
        {
            return null;
        }

        var point = RestorePoint.FromMessage(number, message);
        return ArchiveOwners.Differ(owner, ArchiveOwners.Of(point.Manifest)) ? null : point;
    }

    public async Task<RestorePoint> ReadPointAsync(ulong number) =>
        RestorePoint.FromMessage(
            number, Wire.Protos.ArchivePoint.Parser.ParseFrom(await ReadAsync(ArchiveNames.Point(number)).ConfigureAwait(false)));

    /// <summary>Says where the base's backup file lies.</summary>
    public async Task<Wire.Protos.ArchivedBytes> ReadBaseAsync(BaseName name) =>
        Wire.Protos.ArchivedBytes.Parser.ParseFrom(await ReadAsync(name.ToString()).ConfigureAwait(false));

    public Task<IReadOnlyList<string>> ListAsync(string folder) => store.ListAsync(folder, cancellation);

    public async Task<bool> HasAllPartsAsync(Wire.Protos.ArchivedBytes bytes) =>
        bytes.Parts == 0 || (await ListAsync(bytes.Folder).ConfigureAwait(false)).Count >= bytes.Parts;

    /// <inheritdoc cref="IArchiveStore.FindRemnantsAsync"/>
    public Task FindRemnantsAsync(StoreRemnants found) => store.FindRemnantsAsync(found, cancellation);

    /// <summary>The bases at which a restore can begin. The oldest comes first.</summary>
    public async Task<List<BaseName>> ListBasesAsync()
    {
        IReadOnlyList<string> names = await ListAsync(ArchiveNames.Bases).ConfigureAwait(false);
        List<BaseName> bases = [.. names.Select(BaseName.Parse).OfType<BaseName>()];
        HashSet<string> starts = [.. names.Where(ArchiveNames.IsStart)];
        return bases[Math.Max(0, bases.FindLastIndex(name => starts.Contains(ArchiveNames.Start(name))))..];
    }

    /// <summary>Also the full bases that stay only for their differential ones.</summary>
    public async Task<List<BaseName>> ListStoredBasesAsync() =>
        [.. (await ListAsync(ArchiveNames.Bases).ConfigureAwait(false)).Select(BaseName.Parse).OfType<BaseName>()];

    /// <summary>The numbers of the points after the newest base, in order; those of all points if there is no base.</summary>
    public async Task<List<ulong>> ListLastPointsAsync(IReadOnlyList<BaseName> bases)
    {
        if (bases is not [.., BaseName newest])
        {
            return await NumbersInAsync(ArchiveNames.Points).ConfigureAwait(false);
        }

        List<ulong> numbers = await NumbersInAsync(ArchiveNames.PointFolder(newest.After)).ConfigureAwait(false);
        for (ulong next = newest.After + ArchiveNames.PointsPerFolder;
            await NumbersInAsync(ArchiveNames.PointFolder(next)).ConfigureAwait(false) is [_, ..] more;
            next += ArchiveNames.PointsPerFolder)
        {
            numbers.AddRange(more);
        }

        return numbers.FindAll(number => number > newest.After);
    }

    public async Task<bool> HasPointAsync(ulong number) =>
        await store.ReadAsync(ArchiveNames.Point(number), cancellation).ConfigureAwait(false) is not null;

    public Task DeleteAsync(string name) => store.DeleteAsync(name, cancellation);

    /// <summary>Deletes in any order.</summary>
    public async Task DeleteAllAsync(IEnumerable<string> names)
    {
        foreach (string[] some in names.Chunk(DeletesAtOnce))
        {
            await Task.WhenAll(some.Select(DeleteAsync)).ConfigureAwait(false);
        }
    }

    /// <summary>A call that has failed or timed out may still read the buffer, so only a success gives it back.</summary>
    private async Task<bool> StoreAsync(string name, byte[] buffer, int length)
    {
        bool isCreated = await store.TryCreateAsync(name, buffer.AsMemory(0, length), cancellation).ConfigureAwait(false);
        ArrayPool<byte>.Shared.Return(buffer);
        return isCreated;
    }

    private async Task<List<ulong>> NumbersInAsync(string folder) =>
        [.. (await ListAsync(folder).ConfigureAwait(false)).Select(ArchiveNames.PointOf).OfType<ulong>()];

    private async Task<byte[]?> ReadStoredAsync(string name)
    {
        foreach (TimeSpan delay in ReadRetries)
        {
            try
            {
                return await store.ReadAsync(name, cancellation).ConfigureAwait(false);
            }
            catch (IOException)
            {
                await Task.Delay(delay, cancellation).ConfigureAwait(false);
            }
        }

        return await store.ReadAsync(name, cancellation).ConfigureAwait(false);
    }
}
