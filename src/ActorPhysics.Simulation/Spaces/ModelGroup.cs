using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces.Transactions;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>A group as its trunk tells it.</summary>
internal sealed class ModelGroup
{
    public ModelGroup(SimulatedGroup group)
    {
        KeysAtBirth keys = group.Keys!;
        (Id, Space, Kind, Owned, Since) = (group.Founding.Group, keys.Space, keys.Kind, keys.Range, keys.Range is null ? default : keys.Version);
        (Trunk, CommittedAt, Taken) = (group.Observatory.Trunk.Entries, group.Observatory.Trunk.CommittedAt, group.Observatory.Ownership.Taken);
        Transactions = new ModelTransactions(this);
    }

    public GroupId Id { get; }
    public SpaceId Space { get; }
    public ShardingKind Kind { get; }
    public IReadOnlyList<LogEntry> Trunk { get; }
    public IReadOnlyList<TimeSpan> CommittedAt { get; }
    public int Next { get; set; }
    public IReadOnlyList<(LogIndex At, KeyRange? Owned, TimeSpan Since)> Taken { get; }
    public int Compared { get; set; }
    public ConfigEpoch Configuration { get; set; } = ConfigEpoch.Founding;

    /// <summary>Of the log: the latest that anything so far has brought.</summary>
    public LogTime Time { get; set; }
    public KeyRange? Owned { get; set; }
    public ShardMapVersion Since { get; set; }
    public HandoffId Outgoing { get; set; }
    public HandoffId Incoming { get; set; }
    public HandoffId LastTaken { get; set; }
    public long ReceivedBytes { get; set; }
    public SortedDictionary<string, KeyValueState> Keys { get; } = new(StringComparer.Ordinal);

    /// <summary>What it knows of transactions, and the keys that only they touch.</summary>
    public ModelTransactions Transactions { get; }

    /// <summary>The reads that the group answered, by frontier: those still to come, and those that no state so far explains.</summary>
    public Queue<OperationRecord> Queries { get; } = new();
    public List<OperationRecord> Open { get; } = [];

    /// <summary>The keys that came with a parcel.</summary>
    public SortedSet<string> Came { get; } = new(StringComparer.Ordinal);

    /// <summary>The sessions that the group knows, each with what its client declared to be finished.</summary>
    public SortedDictionary<SessionId, CommandSequence> Completed { get; } = [];

    public bool Owns(string key) => Owns(SpaceKey.OfText(key));

    public bool Owns(SpaceKey key) => Owned is { } owned && owned.Contains(KeyPoint.Of(Kind, key));
}

/// <summary>What a giver handed out.</summary>
internal sealed class ModelParcel(
    HandOut order, GroupId giver, LogTime time, SortedDictionary<string, KeyValueState> keys, SortedDictionary<SessionId, CommandSequence> sessions, ModelTransactions.Parcel transactions)
{
    public HandOut Order { get; } = order;
    public GroupId Giver { get; } = giver;

    /// <summary>Where the taker's log continues.</summary>
    public LogTime Time { get; } = time;
    public SortedDictionary<string, KeyValueState> Keys { get; } = keys;
    public SortedDictionary<SessionId, CommandSequence> Sessions { get; } = sessions;
    public ModelTransactions.Parcel Transactions { get; } = transactions;
    public bool IsTaken { get; set; }
}
