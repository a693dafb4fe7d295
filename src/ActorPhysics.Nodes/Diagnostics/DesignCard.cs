using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Causal;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Answers each <see cref="DesignPoint"/> from a running replica's configuration and its node's settings. Used on the loop.</summary>
internal sealed class DesignCard(HostedGroup group)
{
    private readonly NodeOptions _options = group.Node.Options;
    private readonly GroupConfiguration _configuration = group.Actor!.Configurations.Newest;
    private readonly ReplicatedState _state = group.Actor.Engine.State;

    private ProtocolSettings Protocol => _options.Protocol;

    private bool IsDurable => _configuration.FailureModel.Acknowledgement == AcknowledgementMeaning.Durable;

    private bool IsAssigned => _configuration.Quorums.IsAssigned;

    public ImmutableArray<string> Answers() =>
    [
        $"The state machine '{_state.Definition.Name}', version {_state.Definition.Version}, as one linearizable object. All replicas apply the same commands in the same order.",
        "A line: one totally ordered log, agreed by consensus.",
        Failures(),
        $"{Authority()} Messages of older epochs are refused. "
            + "An entry's coordinate is (group, config epoch, leader epoch, index).",
        $"An entry of the leader's own epoch commits when it is {(IsDurable ? "durable" : "appended")} on {QuorumSummary.Describe(_configuration.Quorums.Rule, QuorumPhase.Commit)}. "
            + "Earlier entries commit with it. The commit certificate lists the acknowledgements."
            + (IsAssigned ? $" The set changes by compare-and-set in the config group. Below min-in-sync = {_configuration.Quorums.MinInSync}, writes are refused and no command commits." : ""),
        Boundaries(),
        Retention(),
        _state.Ownership is { } keys
            ? $"A shard of a space with {keys.Kind.ToString().ToLowerInvariant()} sharding. It owns {keys.Owned?.ToString() ?? "no keys"}. The shard map is in group {_options.Config.Group.Value}; keys move by handoffs in both groups' logs."
            : "Not sharded: the group holds its whole state, and clients address it by its number.",
        $"Configuration {_configuration.Epoch.Value}, {_configuration.Stage.ToString().ToLowerInvariant()}: "
            + string.Join(", ", _configuration.Members.Select(member => $"{member.Replica} on {member.Node} ({member.Role.ToString().ToLowerInvariant()})"))
            + ". Changes are log entries. A new member catches up as a learner, then "
            + (IsAssigned ? "joins the in-sync set before the old one leaves it." : "a joint configuration needs both the old and the new quorum."),
        "Serializable, or snapshot isolation on request. Across groups by two-phase commit with prepare and decision certificates, at one log time in all of them. "
            + $"A transaction locks {(_state.Machine is IPartitionedStateMachine ? "the keys that it touches" : "the whole group, because the machine names no keys")}. "
            + $"Nodes finish an abandoned one after {Text(_options.Transactions.InDoubtAfter)}.",
        "Effects enter an outbox with their command. The leader delivers them after the commit, at least once, with an idempotency key and a fencing token; "
            + $"a receiver that checks both acts once. An attempt may take {Text(_options.Effects.Timeout)}.",
        Observation(),
        Coordination(),
        "A command in a session takes effect exactly once, however often it is retried: replicas deduplicate by session and sequence number. "
            + $"This node founds groups with up to {Protocol.Session.MaxSessions} sessions, which expire after {Text(Protocol.Session.Timeout)} idle. "
            + "After a timeout the outcome is unknown. A weak write takes effect at most once.",
        $"Partial synchrony. The leader sends heartbeats every {Text(Protocol.HeartbeatInterval)}; a follower suspects it after {Text(Protocol.ElectionTimeout.Min)} to {Text(Protocol.ElectionTimeout.Max)}. "
            + (Protocol.Quiescence.Enabled ? $"After {Text(Protocol.Quiescence.After)} idle the heartbeats stop, and a lost link wakes the group. " : "")
            + (Protocol.Lease.Enabled ? $"Lease reads assume a clock drift within {Protocol.Lease.MaxClockDrift}." : "Linearizable reads assume nothing about clocks.")
            + (Protocol.Lease is { Enabled: true, ForStrongReads: true } ? " So do the strong reads that begin in this node." : ""),
        (IsAssigned ? "Commits advance while the whole in-sync set answers. After a failure they need the config group, one in-sync member and min-in-sync replicas. "
            : $"Elections settle and commits advance while a quorum runs, has disk space, and answers within {Text(Protocol.ElectionTimeout.Min)}. ")
            + $"Beyond {Protocol.MaxUncommittedCommands} commands or {Size(Protocol.MaxUncommittedBytes)} uncommitted, the leader refuses more as overloaded."
            + (_options.Quota.MaxStateBytes is { } quota ? $" The state may grow to {Size(quota)}." : ""),
    ];

    public static ImmutableArray<string> OfCausal(NodeCore node, CausalSpaceRecord space)
    {
        var options = new CausalOptions();
        return
        [
            "A map of CRDTs with causal consistency. Replicas that have the same updates have the same values. No invariant across replicas is enforced.",
            "A DAG: updates are partially ordered, and concurrent ones are merged.",
            $"The model is crash-recovery. The journal is {JournalOf(node)}. Any one of the {space.Members.Length} members serves alone. An update survives while one disk that has it does.",
            "No leader and no epochs. An event's id is (origin, sequence), and a replica takes a new origin at every start.",
            "An update is acknowledged when it is durable locally, or on as many replicas as it asks for. It is stable, under a certificate, once every member has it.",
            "Version vectors mark what is durable and what is stable; stable <= durable. An update shows only together with all that precedes it.",
            $"Stable events leave the log, which keeps at most {Size(options.MaxLogBytes)}. A member that has missed more gets the whole state.",
            "Not sharded: every member holds all keys, in memory.",
            $"Member list {space.Version}: {string.Join(", ", space.Members)}. The config group decides changes. There are no quorums that must intersect.",
            "None: transactions and compare-and-set are refused.",
            "None: send effects through the outbox of a line group.",
            "Any replica takes reads and writes. With a session token it first waits for what the session has seen. Strong reads are refused.",
            "These coordinate: membership changes and escrow top-ups with a quorum of their group, and trimming with all members. These do not: updates, reads, and spending escrow rights.",
            "At most once from the client, which does not resend an update of unknown outcome. Replicas exchange events at least once, and apply each once by its id.",
            $"Asynchronous: convergence depends on no timing. Members exchange heartbeats every {Text(options.Heartbeat)}.",
            $"Reads and writes go on in any partition, and the replicas converge after it. Stability waits for every member. Beyond {Size(options.MaxPendingBytes)} of pending writes a replica refuses more.",
        ];
    }

    private string Authority() => IsAssigned
        ? "Primary-backup: one primary per epoch, assigned by the config group from the in-sync set."
        : $"One leader per epoch, elected by {QuorumSummary.Describe(_configuration.Quorums.Rule, QuorumPhase.Election)} after a pre-vote.";

    private string Failures()
    {
        int tolerated = Math.Min(QuorumSummary.Tolerance(_configuration.Quorums.Rule), _configuration.Members.Count(member => member.Role == MemberRole.Voter) - 1);
        return $"The model is {_configuration.FailureModel}: a replica that fails {(IsDurable ? "returns with what its journal made durable" : "never returns under its identity")}. "
            + $"The journal is {JournalOf(group.Node)}. The group tolerates the failure of {tolerated} of its {_configuration.Quorums.Members.Length} voters.";
    }

    private string Boundaries() =>
        "Each replica keeps trimmed T <= applied A <= committed C <= appended E, and durable D <= E, and stops if that breaks. It recovers them from its snapshot and journal. "
        + (_options.Snapshots.DigestInterval is not { } interval ? "State digests are off."
            : group.Digests is { IsComparable: true } ? $"Replicas compare state digests every {Text(interval)} per 16 MiB of state, or 1 MiB of JSON."
            : $"States are not compared, because the capture is neither JSON nor a store, or reads a clock, and the machine does not implement {nameof(ICanonicalState)}.");

    private string Retention() =>
        $"The state is kept {(_state.Definition.Disk is null ? "in memory" : "on disk, in RocksDB")}. "
        + $"A snapshot is due after {Size(_options.Snapshots.EveryLogBytes)} of log{(_options.Snapshots.EveryEntries is { } entries ? $" or {entries} entries" : "")}; {_options.Snapshots.Keep} are kept. "
        + "The log is trimmed only behind a durable snapshot. A follower at or above T catches up from the log; below T it is sent a snapshot."
        + (_state.Machine is StreamMachine ? " Events are kept by each stream's own retention, which 'actorphysics streams describe' shows." : "");

    private string Observation() =>
        "The leader takes writes; any replica queues a weak write, which may be lost. A strong read waits until A reaches a C that a quorum has confirmed, and carries a read certificate. "
        + (Protocol.Lease.Enabled ? $"A lease read is served by the leader alone, under a lease of {Text(Protocol.Lease.Duration)}. " : "Lease reads are off. ")
        + (IsAssigned ? "The quorum is the whole in-sync set, also for a quorum read. " : "A quorum read waits for the highest D among voters that meet every commit quorum. ")
        + "A bounded read needs a recent proof, and a causal read an A that covers its token. "
        + "A follower read returns any replica's A, and may be stale.";

    private string Coordination() =>
        "These coordinate with a quorum: writes, strong and quorum reads, transactions and membership changes. "
        + $"These do not: follower and causal reads, queueing a weak write, bounded reads while the proof is fresh{(Protocol.Lease.Enabled ? ", and lease reads while the lease holds" : "")}.";

    private static string JournalOf(NodeCore node) => node.Ports.JournalPlugin is { } plugin ? $"the Akka.Persistence plugin {plugin}" : node.Options.Journal.Kind switch
    {
        JournalKind.Memory => "in memory, so nothing survives the process",
        JournalKind.Sqlite => "a SQLite database",
        _ => "a write-ahead log with fsync",
    };

    private static string Text(TimeSpan time) =>
        time.TotalSeconds < 1 ? Figure(time.TotalMilliseconds, "ms") : time.TotalMinutes < 2 ? Figure(time.TotalSeconds, "s") : Figure(time.TotalMinutes, "min");

    private static string Size(long bytes) => bytes < 1 << 20 ? Figure(bytes / 1024.0, "KiB") : Figure(bytes / 1024.0 / 1024, "MiB");

    private static string Figure(double value, string unit) => string.Create(CultureInfo.InvariantCulture, $"{value:0.###} {unit}");
}
