using System.Collections.Concurrent;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>The events and snapshots seen in the source. Once the source drops one, only this tells its copy from what an application wrote to the target.</summary>
internal sealed class SourceHashes
{
    private readonly ConcurrentDictionary<(string Id, UInt128 Hash), bool> _seen = new();

    public void Add(string id, byte[] hash) => _seen[(id, BitConverter.ToUInt128(hash))] = true;

    public bool Contains(string id, byte[] hash) => _seen.ContainsKey((id, BitConverter.ToUInt128(hash)));

    public void Clear() => _seen.Clear();
}
