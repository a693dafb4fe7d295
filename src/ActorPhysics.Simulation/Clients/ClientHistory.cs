using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Simulation.Clients;

/// <summary>All operations of a run in the order of their asking, and the trunk on which they took effect.</summary>
public sealed class ClientHistory
{
    private readonly List<OperationRecord> _operations = [];
    private readonly Dictionary<GroupId, LogIndex> _known = [];

    internal ClientHistory(IReadOnlyList<LogEntry> trunk) => Trunk = trunk;

    public IReadOnlyList<OperationRecord> Operations => _operations;

    /// <summary>The committed entries from index 1 on, as far as any replica knew.</summary>
    internal IReadOnlyList<LogEntry> Trunk { get; }

    /// <summary>Commands by every session and sequence under which they were sent. One that certainly had no effect may be sent again under another.</summary>
    internal Dictionary<(SessionId Session, CommandSequence Sequence), OperationRecord> Commands { get; } = [];

    /// <inheritdoc cref="Monitors.Observatory.Executed"/>
    internal HashSet<(LogIndex Index, EntryOrdinal Ordinal)> Executed { get; init; } = [];

    /// <summary>The highest index that a finished operation rests on.</summary>
    internal LogIndex KnownIn(GroupId group) => _known.GetValueOrDefault(group);

    internal void Add(OperationRecord operation) => _operations.Add(operation);

    internal void Learn(Coordinate at) => _known[at.Group] = LogIndex.Max(KnownIn(at.Group), at.Index);
}
