using System.Collections.Immutable;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Simulation.Storage;

/// <summary>All that a node stores: its registry in the shipped encoding, each replica's journal and snapshots, and its store's files.</summary>
internal sealed class NodeDisk(DiskCondition condition)
{
    private readonly OrderedDictionary<JournalStreamId, SimulatedDisk> _streams = [];
    private ImmutableList<byte[]> _registry = [];

    public IEnumerable<SimulatedDisk> Streams => _streams.Values;

    public SimulatedFiles Files { get; } = new(condition);

    public SimulatedDisk Of(JournalStreamId stream) => _streams.TryGetValue(stream, out SimulatedDisk? disk) ? disk : _streams[stream] = new SimulatedDisk(condition, watcher: null);

    public ReplicaRegistry OpenRegistry() => new Registry(this, condition);

    /// <summary>No process may be using the disk.</summary>
    public void LoseRegistry() => _registry = [];

    /// <summary>Writes even to a full disk, as a tool does that an operator runs after making room.</summary>
    public void WriteAnyway(ReplicaRegistry registry, params IReadOnlyList<RegistryItem> items)
    {
        (bool wasFull, condition.IsFull) = (condition.IsFull, false);
        registry.Write(items);
        condition.IsFull = wasFull;
    }

    /// <summary>Replaces the contents with those of another disk. No process may be using either.</summary>
    public void CopyFrom(NodeDisk other)
    {
        _registry = other._registry;
        Files.CopyFrom(other.Files);
        foreach (JournalStreamId stream in _streams.Keys.Union(other._streams.Keys).ToArray())
        {
            Of(stream).CopyFrom(other.Of(stream));
        }
    }

    private sealed class Registry : ReplicaRegistry
    {
        private readonly NodeDisk _disk;
        private readonly DiskCondition _condition;

        public Registry(NodeDisk disk, DiskCondition condition)
        {
            (_disk, _condition) = (disk, condition);
            Load(disk._registry.SelectMany(record =>
                RegistryCodec.TryDecode(record, out ImmutableArray<RegistryItem> items) ? items : throw new InvalidDataException("a record of the registry cannot be read")));
        }

        protected override void Store(IReadOnlyList<RegistryItem> changes, IEnumerable<IEnumerable<RegistryItem>> all)
        {
            // Rewritten often, so that runs read both forms.
            const int MaxRecords = 16;
            if (_condition.IsFull)
            {
                throw new SimulatedStorageException("the simulated disk is full");
            }

            _disk._registry = _disk._registry.Count % MaxRecords == MaxRecords - 1
                ? [.. all.Select(part => RegistryCodec.Encode([.. part]))]
                : _disk._registry.Add(RegistryCodec.Encode(changes));
        }
    }
}
