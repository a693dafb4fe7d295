using System.Buffers.Binary;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Why a leader did not log a command.</summary>
/// <param name="Reason">For the client.</param>
/// <param name="IsTemporary">The client should retry until its deadline.</param>
internal sealed record Rejection(string Reason, bool IsTemporary = false)
{
    /// <summary>The command adds to a full queue.</summary>
    public bool IsOverload { get; init; }

    public RefusalCode Code { get; init; }
}

/// <summary>
/// Keeps out of the log what the members cannot take: growth beyond a quota, and commands of a machine version that some of them lack. Only the leader
/// decides, so settings may differ between nodes. Whatever ends a transaction, a handoff or an effect passes every quota.
/// </summary>
internal sealed class Admission(ReplicaEngine engine, ReplicaId self, ReplicaPorts ports)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    // The last report of each peer that is connected.
    private readonly Dictionary<ReplicaId, HostReport> _peers = [];

    // Peers whose last report, also before a lost connection, said that they can share keys.
    private readonly HashSet<ReplicaId> _sharing = [];

    // Peers whose shortage was reported before the group went quiescent, and how long their next report is awaited.
    private readonly HashSet<ReplicaId> _staleShortages = [];
    private MonotonicTime _reportsDue;
    private bool _isAnyPeerShort;
    private MonotonicTime _nextRaise;
    private MonotonicTime _nextHandover;

    /// <summary>The quota that stops growth; null while there is room.</summary>
    public string? QuotaReached
    {
        get
        {
            // The config group is exempt, because adding nodes and deleting spaces are ways out.
            if (ports.Capacity is not { } capacity || engine.State.Machine is ConfigMachine)
            {
                return null;
            }

            CapacityReading reading = capacity.Reading;
            return reading.DiskShortage ?? MemoryShortageIn(reading)
                ?? (engine.StateBytes >= capacity.MaxStateBytes ? $"the group's state has {engine.StateBytes} bytes, and quota.max-state-bytes is {capacity.MaxStateBytes}"
                    : _isAnyPeerShort && engine.Role == LineRole.Leader ? QuorumShortage()
                    : null);
        }
    }

    /// <summary>Whether this build's machine version is not in force yet, or a connected member runs an earlier one.</summary>
    public bool IsRollingOut => engine.State.AwaitsRaise || MembersWithState.Select(VersionOn).Any(version => version > 0 && version < engine.State.Definition.Version);

    private IEnumerable<Member> MembersWithState => engine.Configurations.Newest.Members.Where(member => member.Role != MemberRole.Witness);

    private IEnumerable<ReplicaId> PeersWithRoom => _peers.Where(peer => peer.Value.HasRoom).Select(peer => peer.Key);

    public void Hear(ReplicaId peer, HostReport report)
    {
        _staleShortages.Remove(peer);
        if (!_peers.TryGetValue(peer, out HostReport known) || known != report)
        {
            _peers[peer] = report;
            engine.EffectSalt.Hear(peer, report);
            _ = report.SharesKeys ? _sharing.Add(peer) : _sharing.Remove(peer);
            _isAnyPeerShort = _peers.Values.Any(each => !each.HasRoom);
        }
    }

    /// <summary>The peer may come back with another build.</summary>
    public void Forget(ReplicaId peer) => _peers.Remove(peer);

    /// <summary>Updates what this replica tells its peers.</summary>
    public void RefreshReport()
    {
        CapacityReading reading = ports.Capacity?.Reading ?? CapacityReading.Ample;
        engine.Stepper.Host = new HostReport(engine.State.Definition.Version, MemoryShortageIn(reading) is not null, reading.DiskShortage is not null)
        {
            SharesKeys = true,
            TakesEffectSalt = engine.EffectSalt.HasEffects,
            RenewsEffectSalt = engine.EffectSalt.HasEffects,
            TakesControls = true,
        };
    }

    /// <summary>Whether a part may be logged as one that shares keys. Until every member can apply that, it locks them exclusively.</summary>
    public bool MayShareKeys(in CommandView command) =>
        command.Kind is CommandKind.Execute or CommandKind.Prepare && engine.State.Machine is IKeySharingMachine
        && PartOrderCodec.HasCommandWithoutResult(command.Payload)
        && engine.Configurations.Newest.Members.All(member => member.Replica == self || _sharing.Contains(member.Replica));

    /// <summary>
    /// The connected members whose release may halt at the commands of <see cref="HostReport.TakesControls"/>. One that has not reported yet, as
    /// after an election, is among them.
    /// </summary>
    public IEnumerable<Member> MembersWithoutControls => MembersWithState.Where(member =>
        _peers.TryGetValue(member.Replica, out HostReport report) ? !report.TakesControls : member.Replica != self && !IsOutOfReach(member));

    /// <summary>Logs a higher machine version once every member has reported it.</summary>
    public void RaiseVersionIfSupported()
    {
        if (engine.State.AwaitsRaise)
        {
            RaiseVersionFor(MembersWithState);
        }
    }

    /// <summary>
    /// Raises the version of a group that cannot be served at its present one, without waiting for a member that is out
    /// of reach. If that has an older build, its replica halts until it is upgraded.
    /// </summary>
    /// <returns>False if a member that can be reached supports no higher version.</returns>
    public bool TryRaiseFirstVersion()
    {
        int current = engine.State.MachineVersion;
        if (MembersWithState.Any(member => _peers.ContainsKey(member.Replica) && VersionOn(member) <= current))
        {
            return false;
        }

        RaiseVersionFor(MembersWithState.Where(member => !IsOutOfReach(member)));
        return true;
    }

    private void RaiseVersionFor(IEnumerable<Member> members)
    {
        if (engine.Role != LineRole.Leader || engine.Halt is not null || ports.Clock.Now < _nextRaise)
        {
            return;
        }

        int supported = members.Select(VersionOn).Append(engine.State.Definition.Version).Min();
        if (supported > engine.State.MachineVersion)
        {
            _nextRaise = ports.Clock.Now + RetryPause;
            Span<byte> payload = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(payload, supported);
            engine.Propose(CommandKind.RaiseVersion, payload);
        }
    }

    /// <summary>A command that this build cannot decode may be one of a version that is being rolled out.</summary>
    public Rejection Undecodable(string reason) => MembersWithState.Any(member => VersionOn(member) > engine.State.Definition.Version)
        ? new Rejection($"state machine '{engine.State.Definition.Name}' is being upgraded, and the leader's version cannot decode the command: {reason}", IsTemporary: true)
        : new Rejection(reason);

    /// <summary>On the leader, for a command that it can decode. Null: it may be logged.</summary>
    public Rejection? Check(in CommandView command)
    {
        try
        {
            return command.Kind == CommandKind.HandOut ? CheckHandOut()
                : command.Kind == CommandKind.TakeIn ? CheckTakeIn(command)
                : command.Kind == CommandKind.OfferRows ? CheckOffer()
                : command.Kind == CommandKind.TakeRows ? CheckTakeRows(command)
                : command.Kind == CommandKind.TrackWrites ? CheckTracking()
                : command.Kind == CommandKind.ControlOutbox ? CheckOutboxControl()
                : CommandValidation.HasPayloads(command.Kind) ? CheckVersion(command) ?? CheckQuota(command) ?? CheckBacklog(command)
                : null;
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            return new Rejection(CommandValidation.Shorten($"Classifying the command failed: {fault.GetType().Name}: {fault.Message}")!);
        }
    }

    /// <summary>Every replica packs the range itself, and different versions may pack different bytes.</summary>
    private Rejection? CheckHandOut()
    {
        // The taker's log would catch up with this one's.
        if (engine.IsLogTimeAhead && ports.Clock.IsAgreed)
        {
            return new Rejection("keys do not move until the log's time, which is ahead of the clocks, has been set back", IsTemporary: true);
        }

        // Until the raise, a member that reports no version may run an older one.
        if (MembersWithState.Select(VersionOn).All(version => version == engine.State.Definition.Version || (version == 0 && !engine.State.AwaitsRaise)))
        {
            return null;
        }

        WakeGroup();
        return new Rejection($"keys do not move until all members report the same version of state machine '{engine.State.Definition.Name}'", IsTemporary: true);
    }

    /// <summary>
    /// The giver's version arrives with the keys and would stop the members that lack it. The first piece names it. The keys are frozen meanwhile, so a
    /// minority that cannot be reached is not waited for.
    /// </summary>
    private Rejection? CheckTakeIn(in CommandView command)
    {
        if (!HandoffCodec.TryDecode(command.Payload, out TakeIn? order, out ReadOnlyMemory<byte> piece) || order.OffsetBytes != 0)
        {
            return null;
        }

        using var parcel = new MemoryStream(piece.ToArray());
        return CheckArrival(ParcelFormat.TryReadHeader(parcel, out ParcelHeader? header) ? header.MachineVersion : 0);
    }

    private Rejection? CheckOffer() => engine.State.Rows is not { } rows ? new Rejection("the group cannot copy its rows ahead of a handoff")
        : engine.State.MachineVersion < rows.Version ? WaitFor(rows.Version)
        : null;

    /// <summary>A copy that would fill the disk can wait, as long as the giver still serves the keys.</summary>
    private Rejection? CheckTakeRows(in CommandView command) =>
        !CopyCommands.TryDecode(command.Payload, out _, out Wire.Protos.PagePiece? piece) ? new Rejection("the rows cannot be read")
        : !piece.IsFrozen && ports.Capacity?.Reading.DiskShortage is { } shortage ? new Rejection(shortage, IsTemporary: true)
        : CheckArrival(piece.MachineVersion);

    private Rejection? CheckArrival(int needed)
    {
        Member[] lacking = [.. MembersWithState.Where(member => VersionOn(member) is var version && version < needed && (version != 0 || engine.State.IsVersioned))];
        bool canDoWithout = lacking.All(IsOutOfReach) && IsQuorum([.. engine.Configurations.Newest.Members.Except(lacking).Select(member => member.Replica)]);
        return needed <= engine.State.MachineVersion || lacking.Length == 0 || canDoWithout ? null : WaitFor(needed);
    }

    /// <summary>A connected member that has not reported yet, as after an election, gets an election timeout to do so.</summary>
    private bool IsOutOfReach(Member member) =>
        member.Replica != self && !_peers.ContainsKey(member.Replica) && (!ports.Transport.IsConnected(member.Node) || engine.Stepper.SilentPeers.Contains(member.Replica));

    /// <summary>Release 0.1.0, whose messages report no version, halts on this kind of command.</summary>
    private Rejection? CheckTracking()
    {
        string nodes = string.Join(", ", MembersWithState.Where(member => _peers.ContainsKey(member.Replica) && VersionOn(member) == 0).Select(member => member.Node));
        if (nodes.Length == 0)
        {
            return null;
        }

        WakeGroup();
        return new Rejection($"snapshot isolation needs a newer release on {nodes}", IsTemporary: true);
    }

    private Rejection? CheckOutboxControl()
    {
        string nodes = string.Join(", ", MembersWithoutControls.Select(member => member.Node));
        if (nodes.Length == 0)
        {
            return null;
        }

        WakeGroup();
        return new Rejection($"pausing queues and filtering dead letters need release 0.4.0 or later on {nodes}", IsTemporary: true);
    }

    private Rejection? CheckVersion(in CommandView command) =>
        engine.State.AwaitsRaise && engine.State.Commands.VersionOf(command) is var needed && needed > engine.State.MachineVersion
            ? WaitFor(needed)
            : null;

    private Rejection WaitFor(int version)
    {
        WakeGroup();
        string nodes = string.Join(", ", MembersWithState.Where(member => VersionOn(member) < version).Select(member => member.Node));
        string cause = nodes.Length > 0 ? $"is not running on {nodes}" : "is about to take effect";
        return new Rejection($"the command needs version {version} of state machine '{engine.State.Definition.Name}', which {cause}", IsTemporary: true);
    }

    private Rejection? CheckQuota(in CommandView command)
    {
        if (QuotaReached is not { } quota || !engine.State.Commands.MayGrow(command))
        {
            return null;
        }

        WakeGroup();

        // A new leader may not have applied the first attempt of this command yet, or the deletes that made room.
        bool isTemporary = engine.Log.EpochAt(engine.Boundaries.Applied) != engine.Epoch || TryHandOver()
            || (_staleShortages.Count > 0 && ports.Clock.Now < _reportsDue);
        return new Rejection(QuotaRefusal.Of(quota), isTemporary) { Code = RefusalCode.QuotaReached };
    }

    private Rejection? CheckBacklog(in CommandView command) =>
        ports.Capacity is { } capacity && engine.State.Queues.FullQueueOf(command, capacity) is { } queue
            ? new Rejection($"the queue '{queue}' is full", IsTemporary: true) { IsOverload = true }
            : null;

    /// <summary>One full disk must not stop the group. A follower outlives a full disk but not a full heap, so lack of memory is no reason.</summary>
    private bool TryHandOver()
    {
        GroupConfiguration configuration = engine.Configurations.Newest;
        ReplicaId successor = PeersWithRoom.FirstOrDefault(peer => configuration.MayLead(peer) && engine.Stepper.Assignment?.InSync.Contains(peer) != false);
        if (ports.Capacity?.Reading.DiskShortage is null || successor.IsNone || !IsQuorum([.. PeersWithRoom]))
        {
            return false;
        }

        if (ports.Clock.Now >= _nextHandover)
        {
            _nextHandover = ports.Clock.Now + RetryPause;
            engine.Step(new TransferRequested(ports.Clock.Now, EffectInterpreter.Unanswered, successor));
        }

        return true;
    }

    /// <summary>Streams on disk do not grow the heap, so refusing them frees nothing. Other machines on disk may keep effects or objects in memory.</summary>
    private string? MemoryShortageIn(CapacityReading reading) =>
        engine.State is { Machine: IAppendOnlyMachine, Definition.Disk: not null } ? null : reading.MemoryShortage;

    private bool IsQuorum(ReadOnlySpan<ReplicaId> replicas)
    {
        QuorumSystem quorums = engine.Configurations.Newest.Quorums;
        MemberSet voters = quorums.SetOf(replicas);
        return quorums.IsCommitQuorum(voters) && voters.Count >= quorums.MinInSync;
    }

    /// <summary>Members of a quiescent group send no reports, and do not compact.</summary>
    private void WakeGroup()
    {
        if (engine.IsQuiescent)
        {
            _staleShortages.Clear();
            _staleShortages.UnionWith(_peers.Keys.Except(PeersWithRoom));
            _reportsDue = ports.Clock.Now + RetryPause;
            engine.Propose(CommandKind.NoteTime, []);
        }
    }

    /// <summary>A minority without room counts as a failed minority: it does not stop the group.</summary>
    private string? QuorumShortage()
    {
        if (IsQuorum([self, .. PeersWithRoom]))
        {
            return null;
        }

        string shortages = string.Join(", ", engine.Configurations.Newest.Members
            .Where(member => !_peers.GetValueOrDefault(member.Replica).HasRoom)
            .Select(member => $"{member.Node} is low on {(_peers[member.Replica].LacksDisk ? "disk space (quota.min-free-disk-bytes)" : "memory (quota.max-memory-bytes)")}"));
        return shortages.Length > 0 ? shortages : null;
    }

    private int VersionOn(Member member) => member.Replica == self ? engine.State.Definition.Version : _peers.GetValueOrDefault(member.Replica).MachineVersion;
}
