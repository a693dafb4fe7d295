using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Replicas.Tests.Runtime;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>One replica actor between ports that do only what the test says: nothing is durable, and no time passes, by itself.</summary>
internal sealed class ReplicaWorld : ITransport<LineMessage>, ILoadAwareTransport, IRequestReplies, IReplicaObserver, IReplicaClock, IBackgroundWorker
{
    /// <param name="machine">Of the group; null for <c>kv</c>.</param>
    /// <param name="keys">What a group of a space begins with.</param>
    public ReplicaWorld(
        int voters, StateMachineDefinition? machine = null, KeysAtBirth? keys = null, LineOptions? options = null, INodeCapacity? capacity = null,
        LogCache? cache = null, string? unread = null, ResultCheckSettings? resultCheck = null, JobPace? jobs = null)
    {
        ReplicaId[] replicas = [.. Enumerable.Range(1, voters).Select(id => new ReplicaId((ulong)id))];
        Configuration = GroupConfiguration.Create(
            new GroupId(1), new GroupIncarnation(7), ConfigEpoch.Founding,
            [.. replicas.Select(replica => new Member(replica, new NodeId(replica.Value), MemberRole.Voter))],
            QuorumSystem.Majority(replicas), CrashRecovery.Instance);
        Supervisor = new Supervisor(Failures);
        var settings = new ReplicaSettings(
            replicas[0], machine ?? (StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv) ? kv : throw new InvalidOperationException()),
            SessionLimits.Default, options ?? new LineOptions(), IntakeBounds.Default, KeptSnapshots: 2)
        { Capacity = capacity, LogCache = cache, ResultCheck = resultCheck };
        var recovered = cache is not null ? ReplicaRecovery.Recover(settings, Configuration, Journal, new NoSnapshots(this), ranBefore: false)
            : new RecoveredState(RecoveredReplica.Fresh(Configuration), new ReplicatedState(settings.Machine, Configuration.Group, settings.Sessions, keys) { Unread = unread }, []);
        Journal.Replay(new JournalStreamId(Configuration.Group, replicas[0]));
        Actor = new ReplicaActor(
            ActorSettings.WithDefaults(new ActorName("r1"), Loop, Supervisor), settings, recovered,
            new ReplicaHost(Journal, new NoSnapshots(this), this, this, this, this, this) { Jobs = jobs },
            randomSeed: 42);
        Actor.Start();
        Loop.RunUntilIdle();
    }

    private readonly HashSet<NodeId> _disconnected = [];
    private TimeSpan _paused;

    public GroupConfiguration Configuration { get; }
    public NodeLoad Load { get; } = new();
    public ManualLoop Loop { get; } = new();
    public ScriptedJournal Journal { get; } = new();
    public SupervisionRecorder Failures { get; } = new();
    public Supervisor Supervisor { get; }
    public ReplicaActor Actor { get; }
    public List<LineMessage> Sent { get; } = [];
    public List<(RequestToken Request, CommandStatus Status)> AppliedRequests { get; } = [];
    public Dictionary<ulong, byte[]> Results { get; } = [];
    public List<string> SnapshotFaults { get; } = [];

    /// <summary>Why no snapshot can be written.</summary>
    public Exception SnapshotFault { get; set; } = new InvalidOperationException("the disk is full");
    public List<RequestToken> ServedReads { get; } = [];
    public List<(RequestToken Request, Refusal Refusal)> RefusedRequests { get; } = [];

    /// <summary>A pause that comes between the next reading of the clock and the one after it.</summary>
    public TimeSpan PauseAfterFirstReading { get; set; }

    MonotonicTime IReplicaClock.Now
    {
        get
        {
            MonotonicTime now = Loop.Now + _paused;
            (_paused, PauseAfterFirstReading) = (_paused + PauseAfterFirstReading, TimeSpan.Zero);
            return now;
        }
    }

    LogTime IReplicaClock.WallTime => new(1_000);

    /// <summary>Lets time pass within the loop's turn.</summary>
    public void Pause(TimeSpan time) => _paused += time;

    public void MakeDurable()
    {
        Journal.CompleteAll();
        Loop.RunUntilIdle();
    }

    public List<(RequestToken Request, GroupConfiguration Configuration)> ChangedMemberships { get; } = [];

    /// <summary>Lets a sole voter commit and apply what it was offered.</summary>
    public void Commit()
    {
        Loop.RunUntilIdle();
        MakeDurable();
        MakeDurable();
    }

    public void Elect()
    {
        MakeDurable();
        Loop.Advance(TimeSpan.FromSeconds(1));
        Loop.RunUntilIdle();
        MakeDurable();
        MakeDurable();
    }

    /// <summary>Wins the first election with the vote of replica 2.</summary>
    public void ElectWithPeer(HostReport report)
    {
        Elect();
        Receive(new PreVoteAnswer(FromPeer(report) with { Epoch = LeaderEpoch.None }, new LeaderEpoch(1), granted: true));
        MakeDurable();
        Receive(new VoteAnswer(FromPeer(report), granted: true));
        MakeDurable();
        Receive(new AppendAccepted(FromPeer(report), new LogIndex(1)));
        Assert.Equal(LineRole.Leader, Actor.Role);
    }

    public Envelope FromPeer(HostReport report) =>
        new(Configuration.Group, Configuration.Incarnation, new ReplicaId(2), new ReplicaRun(1), Actor.Replica, new LeaderEpoch(1)) { Stamp = new SenderStamp { Host = report } };

    public void Receive(LineMessage message)
    {
        Assert.True(Actor.TryTell(new PeerMail(message, new NodeId(message.Envelope.From.Value)), MailClass.Peer));
        Loop.RunUntilIdle();
    }

    public bool OfferPut(ulong request, string key) => Offer(request, CommandKind.User, KvCommands.Put(key, "v"u8));

    public bool Offer(ulong request, CommandKind kind, byte[] payload) => Actor.TryOfferCommand(new RequestToken(1, request), Encoded(kind, payload));

    public IEnumerable<HistoryEvent> RecordsOf(int append) => Journal.Appends[append].Records.Select(record =>
        HistoryEventCodec.TryDecode(record.Payload, out HistoryEvent? decoded, out string? refusal) ? decoded : throw new InvalidOperationException(refusal));

    public bool IsConnected(NodeId node) => !_disconnected.Contains(node);

    public void Disconnect(NodeId node)
    {
        _disconnected.Add(node);
        Actor.Signal(new PeerLinkMail(node, connected: false));
        Loop.RunUntilIdle();
    }

    public bool TrySend(NodeId node, LineMessage message)
    {
        Sent.Add(message);
        return true;
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        AppliedRequests.Add((request, outcome.Status));
        Results[request.Request] = outcome.Result.ToArray();
    }

    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        ServedReads.Add(request);
        Results[request.Request] = answer.ToArray();
    }

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail) => RefusedRequests.Add((request, refusal));

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) => ChangedMemberships.Add((request, configuration));

    public void ConfigurationChanged(GroupConfiguration configuration)
    {
    }

    public void TransferCompleted(RequestToken request, LeaderHint leader)
    {
    }

    public void RoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
    }

    public void Applied(int entries, int commands)
    {
    }

    public void SnapshotFailed(Exception fault) => SnapshotFaults.Add(fault.Message);

    /// <summary>No snapshot can be kept here.</summary>
    public void Start(IBackgroundJob job, IEventLoop home)
    {
        job.Failed(Record.Exception(job.Run)!);
        home.Post(job);
    }

    public void Rest()
    {
    }

    private static byte[] Encoded(CommandKind kind, byte[] payload)
    {
        var output = new System.Buffers.ArrayBufferWriter<byte>();
        new CommandView { Kind = kind, Payload = payload }.WriteTo(output);
        return output.WrittenSpan.ToArray();
    }

    private sealed class NoSnapshots(ReplicaWorld world) : ISnapshotStore
    {
        public ISnapshotWriter Create(SnapshotName name, ReadOnlyMemory<byte> header) => throw world.SnapshotFault;
        public ISnapshotWriter Resume(SnapshotName name, ReadOnlyMemory<byte> header) => throw new InvalidOperationException();
        public SnapshotOpening Open(SnapshotName name) => new(null, []);
        public IReadOnlyList<SnapshotName> List(GroupId group, ReplicaId replica) => [];
        public IReadOnlyList<SnapshotName> ListUnfinished(GroupId group, ReplicaId replica) => [];

        public void Delete(SnapshotName name)
        {
        }

        public IReadOnlyList<SnapshotName> KeepNewest(GroupId group, ReplicaId replica, int count) => [];
    }
}

/// <summary>A journal whose appends wait until the test says how they ended.</summary>
internal sealed class ScriptedJournal : IReadableJournal
{
    private readonly Queue<(PersistTicket Ticket, IJournalCallback Callback)> _open = new();

    public List<(JournalSequence First, IReadOnlyList<JournalRecord> Records)> Appends { get; } = [];
    public IReadOnlyList<JournalStreamId> Streams => [];
    public int MaxAppendBytes => int.MaxValue;

    public JournalReplay Replay(JournalStreamId stream) => new(stream, [], JournalSequence.Zero, JournalVerdict.Clean.Instance, LatestGuarded.None.Instance);

    public JournalEnd Replay(JournalStreamId stream, Action<ReplayedRecord> visit) => Replay(stream).Visit(visit);

    /// <summary>Changes what a read returns, or fails it.</summary>
    public Func<ReplayedRecord[], ReplayedRecord[]> OnRead { get; set; } = records => records;

    public IReadOnlyList<ReplayedRecord> Read(JournalStreamId stream, JournalSequence first, JournalSequence last) => OnRead(
    [
        .. Appends.SelectMany(append => append.Records.Select((record, i) => new ReplayedRecord(append.First.Plus((ulong)i), record.Payload, record.Guarded)))
            .Where(record => record.Sequence >= first && record.Sequence <= last),
    ]);

    public void Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback)
    {
        Appends.Add((first, records));
        _open.Enqueue((ticket, callback));
    }

    public void DeleteThrough(JournalStreamId stream, JournalSequence through)
    {
    }

    public void CompleteAll()
    {
        while (_open.TryDequeue(out (PersistTicket Ticket, IJournalCallback Callback) append))
        {
            append.Callback.Durable(append.Ticket);
        }
    }

    public void FailAll(JournalFaultKind kind)
    {
        while (_open.Count > 0)
        {
            FailOldest(kind);
        }
    }

    public void FailOldest(JournalFaultKind kind)
    {
        (PersistTicket ticket, IJournalCallback callback) = _open.Dequeue();
        callback.Failed(ticket, new JournalFault(kind, "the test says so"));
    }
}
