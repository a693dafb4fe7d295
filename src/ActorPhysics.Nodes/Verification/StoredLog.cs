using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Nodes.Verification;

/// <summary>One replica's log in a copy, with the snapshots that it continues.</summary>
internal sealed class StoredLog
{
    private readonly RecoveredReplica _replica;
    private readonly ReplicaId _self;

    private StoredLog(RecoveredReplica replica, ReplicaId self, string? damage, IEnumerable<VerifiedState> states)
    {
        (_replica, _self, Damage) = (replica, self, damage);
        Snapshots =
        [
            .. states.Where(state => state.Replica == self && state.At.Group == Group && state is { Content: not null, Configuration: not null, Damage: null })
                .Where(state => state.At.Index >= Log.Base.Index && Log.EpochAt(state.At.Index) == state.At.LeaderEpoch)
                .OrderBy(state => state.At.Index),
        ];
    }

    public GroupId Group => _replica.Configuration.Group;

    public string Machine => MachineName.Parse(_replica.StoredMetadata!.Machine).Name;

    /// <summary>Why the log ends early; null if it does not.</summary>
    public string? Damage { get; }

    /// <summary>Oldest first.</summary>
    public VerifiedState[] Snapshots { get; }

    /// <summary>Whether nothing was trimmed.</summary>
    public bool IsWhole => Log.Base.Index == LogIndex.Zero;

    private HistoryLog Log => _replica.Log;

    /// <summary>Null for a witness, and for a journal that is no log of a named machine.</summary>
    public static StoredLog? Read(StoredJournal journal, IEnumerable<VerifiedState> states)
    {
        using var summary = new LogSummary(journal);
        summary.Load();
        List<HistoryEvent> records = [];
        summary.Replay(records.Add);
        if (records.Select(record => ((record as Trimmed)?.Promise ?? record as EpochPromised)?.Metadata).FirstOrDefault(each => each is not null) is not { } metadata)
        {
            return null;
        }

        var replica = RecoveredReplica.Fold(metadata.Founding, default(RecordNumber).Next, records, new RecordNumber((ulong)records.Count), guarded: null, damage: null);
        return replica.Configuration.Find(summary.Replica) is { Role: MemberRole.Witness } ? null : new StoredLog(replica, summary.Replica, summary.Damage, states);
    }

    /// <summary>Applies the whole log to a new state.</summary>
    /// <returns>The state, and how many entries agreed with their digests.</returns>
    public (ReplicatedState State, long Agreed) ReplayFromBirth(StateMachineDefinition machine, KeysAtBirth? keys) =>
        Replay(new ReplicatedState(machine, Group, _replica.StoredMetadata!.Sessions, keys), _replica.StoredMetadata.Founding);

    /// <summary>Restores a snapshot and applies the entries after it.</summary>
    /// <returns>The state, and how many entries agreed with their digests.</returns>
    public (ReplicatedState State, long Agreed) ReplayFrom(StateMachineDefinition machine, VerifiedState snapshot)
    {
        using var content = new MemoryStream(snapshot.Content!());
        var state = ReplicatedState.Restore(machine, content, out _);
        return state.RestoreWarning is { } warning ? throw new InvalidDataException($"It {warning}") : Replay(state, snapshot.Configuration!);
    }

    // A digest describes entries that the leader had applied, so it holds even where its own entry is not known to be committed.
    private (ReplicatedState State, long Agreed) Replay(ReplicatedState state, GroupConfiguration configuration)
    {
        LogIndex after = state.Applied.Index;
        var configurations = ConfigurationTrail.Of(configuration, after);
        for (LogIndex index = after.Next; index <= Log.End; index = index.Next)
        {
            configurations = Log[index] is ConfigurationEntry change ? configurations.With(index, change.Configuration) : configurations;
        }

        var orders = new QuarantineIndex(Log);
        orders.Refresh(after, after, Log.End);

        // What an operator has accepted is no difference, whichever replica's copy this is.
        var check = new ResultCheck(orders.LastAcceptance.Replica.IsNone ? _self : orders.LastAcceptance.Replica, new ResultCheckSettings(Halts: true, default), orders);
        new LogReplay(Log, configurations, orders, after, Log.End) { Check = check }.ApplyTo(state);
        return (state, check.Agreed);
    }
}
