using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>The numbers are part of the log's format.</summary>
internal enum QuarantineStep
{
    Inspect = 0,
    Propose = 1,
    Confirm = 2,
    Cancel = 3,

    /// <summary>Not part of a quarantine: accepts the state of a replica that differs from the log.</summary>
    Accept = 4,
}

/// <summary>Message QuarantineOrder of quarantine.proto.</summary>
internal sealed record QuarantineOrder(QuarantineStep Step, LogIndex Entry, EntryOrdinal Ordinal = default, LogIndex Proposal = default)
{
    public ReplicaId Replica { get; init; }

    public LogIndex AcceptedAt { get; init; }

    public static QuarantineOrder? Decode(ReadOnlySpan<byte> bytes) =>
        GeneratedMessages.TryParse(Protos.QuarantineOrder.Parser, bytes, out Protos.QuarantineOrder? message) && Enum.IsDefined((QuarantineStep)message.Step)
            ? new QuarantineOrder((QuarantineStep)message.Step, new LogIndex(message.Entry), new EntryOrdinal(message.Ordinal), new LogIndex(message.Proposal))
            {
                Replica = new ReplicaId(message.Replica),
                AcceptedAt = new LogIndex(message.AcceptedAt),
            }
            : null;

    public byte[] Encode() => new Protos.QuarantineOrder
    {
        Step = (Protos.QuarantineOrder.Types.Step)Step,
        Entry = Entry.Value,
        Ordinal = Ordinal.Value,
        Proposal = Proposal.Value,
        Replica = Replica.Value,
        AcceptedAt = AcceptedAt.Value,
    }.ToByteArray();
}

/// <summary>Message QuarantineReport of quarantine.proto, which describes the fields.</summary>
internal sealed record QuarantineReport(
    ReplicaId Replica,
    LeaderEpoch LeadsEpoch,
    ImmutableArray<(ReplicaId Replica, NodeId Node)> Members,
    LogIndex Applied,
    LogIndex LogEnd,
    EntryOrdinal? HaltedOrdinal,
    bool NeverApplied,
    LogIndex Proposal,
    bool HoldsProposal,
    ImmutableArray<EntryOrdinal> Quarantined)
{
    public LogIndex DiffersAt { get; init; }
    public (LogIndex At, ReplicaId Replica) Accepted { get; init; }
    public bool IsLearner { get; init; }
    public bool SplitsTransaction { get; init; }

    public static QuarantineReport? Decode(ReadOnlySpan<byte> bytes) => GeneratedMessages.TryParse(Protos.QuarantineReport.Parser, bytes, out Protos.QuarantineReport? message)
        ? new QuarantineReport(
            new ReplicaId(message.Replica),
            new LeaderEpoch(message.LeadsEpoch),
            [.. message.Members.Select(member => (new ReplicaId(member.Replica), new NodeId(member.Node)))],
            new LogIndex(message.Applied),
            new LogIndex(message.LogEnd),
            message.HasHaltedOrdinal ? new EntryOrdinal(message.HaltedOrdinal) : null,
            message.NeverApplied,
            new LogIndex(message.Proposal),
            message.HoldsProposal,
            [.. message.Quarantined.Select(ordinal => new EntryOrdinal(ordinal))])
        {
            DiffersAt = new LogIndex(message.DiffersAt),
            Accepted = (new LogIndex(message.AcceptedAt), new ReplicaId(message.AcceptedReplica)),
            IsLearner = message.IsLearner,
            SplitsTransaction = message.SplitsTransaction,
        }
        : null;

    /// <summary>The command of the entry at which the replica is halted; null when it is not halted at that entry.</summary>
    public EntryOrdinal? HaltedIn(LogIndex entry) => Applied.Next == entry ? HaltedOrdinal : null;

    public byte[] Encode()
    {
        var message = new Protos.QuarantineReport
        {
            Replica = Replica.Value,
            LeadsEpoch = LeadsEpoch.Value,
            Members = { Members.Select(member => new Protos.QuarantineReport.Types.Member { Replica = member.Replica.Value, Node = member.Node.Value }) },
            Applied = Applied.Value,
            LogEnd = LogEnd.Value,
            NeverApplied = NeverApplied,
            Proposal = Proposal.Value,
            HoldsProposal = HoldsProposal,
            Quarantined = { Quarantined.Select(ordinal => ordinal.Value) },
            DiffersAt = DiffersAt.Value,
            AcceptedAt = Accepted.At.Value,
            AcceptedReplica = Accepted.Replica.Value,
            IsLearner = IsLearner,
            SplitsTransaction = SplitsTransaction,
        };
        if (HaltedOrdinal is { } halted)
        {
            message.HaltedOrdinal = halted.Value;
        }

        return message.ToByteArray();
    }
}
