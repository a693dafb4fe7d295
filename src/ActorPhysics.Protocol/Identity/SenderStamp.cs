using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Protocol.Identity;

/// <summary>What each message says about its sender's storage. <c>default</c>: the sender runs release 0.1.0, which says nothing.</summary>
/// <param name="Nonce">Drawn for each run, never 0. A restored copy repeats a run's number but not its nonce.</param>
/// <param name="Recovered">The last journal record that this run found; <c>default</c> when the journal was empty or damaged.</param>
/// <param name="Durable">The last journal record that is durable now.</param>
internal readonly record struct SenderStamp(uint Nonce, RecordNumber Recovered, RecordNumber Durable, Lineage Lineage, SettingsHash Settings)
{
    public bool IsPresent => Nonce != 0;

    public HostReport Host { get; init; }

    /// <summary>What the wall clock of the sender's machine showed; <c>default</c> up to release 0.3.0. The protocol only carries it.</summary>
    public LogTime WallClock { get; init; }
}

/// <summary>What the sender's node can take. The protocol only carries it; the leader uses it to admit commands.</summary>
/// <param name="MachineVersion">The highest version of the state machine that it supports; 0 when it does not say.</param>
internal readonly record struct HostReport(int MachineVersion, bool LacksMemory, bool LacksDisk)
{
    public bool HasRoom => !LacksMemory && !LacksDisk;

    /// <summary>Whether its build can apply parts that share keys.</summary>
    public bool SharesKeys { get; init; }

    /// <summary>Whether it can apply a salt for the keys of effects. False also for a machine that has no effects.</summary>
    public bool TakesEffectSalt { get; init; }

    /// <summary>Whether it can apply a salt that replaces the one before it. Releases up to 0.6.0 cannot.</summary>
    public bool RenewsEffectSalt { get; init; }

    /// <summary>Whether it can apply the commands that pause an outbox and that set the log's time back.</summary>
    public bool TakesControls { get; init; }
}

/// <summary>Hashes of the settings on which the replicas of a group must agree. A hash of 0 matches any other.</summary>
/// <param name="Founding">0 once the log has changed the membership.</param>
internal readonly record struct SettingsHash(uint Machine, uint Founding);

/// <summary>The furthest that a peer's journal is known to have been. <c>default</c>: the peer was never heard.</summary>
internal readonly record struct JournalMark(ReplicaRun Run, uint Nonce, RecordNumber Durable)
{
    /// <summary>
    /// Whether a process lacks something that this mark shows to have been durable. Record numbers are compared only between consecutive
    /// runs, because a repair in between reuses them.
    /// </summary>
    public bool IsAheadOf(ReplicaRun run, in SenderStamp stamp) =>
        run.CompareTo(Run) < 0
        || (run == Run && Nonce != 0 && stamp.IsPresent && stamp.Nonce != Nonce)
        || (run == Run.Next && stamp.Recovered != default && stamp.Recovered < Durable);
}
