using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>One transaction as its client saw it; a plain read or write of a single key counts as one too.</summary>
internal sealed class TransactionRecord(int process, WorldTime begun)
{
    /// <summary>The logical process in the sense of a history: who left an outcome unknown goes on as another one.</summary>
    public int Process => process;
    public WorldTime Begun => begun;

    /// <summary>What lists held when they were read.</summary>
    public List<(string Key, string List)> Reads { get; } = [];
    public List<(string Key, ulong Element)> Appends { get; } = [];

    /// <summary>The moment at which a snapshot was read; null for everything else.</summary>
    public LogTime? Moment { get; set; }

    /// <summary>It ran under snapshot isolation, so what it read may have changed before it committed.</summary>
    public bool IsSnapshotIsolated { get; set; }

    /// <summary>What all accounts held together; null for a transaction that did not look at all of them.</summary>
    public long? Sum { get; set; }

    /// <summary>The names under which it was tried, one after the other, and its number of parts.</summary>
    public List<(TransactionId Id, int Parts)> Tries { get; } = [];

    /// <summary>Somebody was asked for a change; before, nobody will ever see anything of it.</summary>
    public bool IsAsked { get; set; }

    /// <summary><see cref="RecordedOutcome.Fail"/> when it was aborted, or never begun.</summary>
    public RecordedOutcome Outcome { get; set; }
    public WorldTime Ended { get; set; } = WorldTime.Never;

    /// <summary>Its client died in the middle of it, or before it had done all that was left to do.</summary>
    public bool IsOrphan { get; set; }

    public override string ToString() =>
        $"{string.Join(", then ", Tries.Select(one => $"{one.Id}"))} (begun at {begun}{(Moment is { } moment ? $", as of {moment}" : "")}): {Outcome}";
}
