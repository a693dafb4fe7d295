using System.Collections.Concurrent;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Reads the locks of unique values for one client. A version may be stale, since the commit checks it. Thread-safe.</summary>
internal sealed class UniqueLocks(EntityCaller caller)
{
    // A type has a fixed number of locks, which bounds this.
    private readonly ConcurrentDictionary<ByteString, ulong> _lastPeeked = [];

    public async Task<ulong> ReadVersionAsync(ByteString key, TimeSpan timeout)
    {
        // A commit changes the version. So meeting it again suggests a retry, which a replica that lags must not fail once more.
        if (await PeekAsync(key, timeout).ConfigureAwait(false) is { } version && !WasTried(key, version))
        {
            _lastPeeked[key] = version;
            return version;
        }

        return (await caller.LoadAsync(key, timeout, CancellationToken.None).ConfigureAwait(false)).Version;
    }

    private bool WasTried(ByteString key, ulong version) => _lastPeeked.TryGetValue(key, out ulong last) && last == version;

    private async Task<ulong?> PeekAsync(ByteString key, TimeSpan timeout)
    {
        var load = new EntityRequest { Key = key, Load = true };
        return caller.Local is { } local && await local.TryPeekAsync(load, timeout, CancellationToken.None).ConfigureAwait(false) is { } row
            ? EntityRow.Parser.ParseFrom(row).Version
            : null;
    }
}
