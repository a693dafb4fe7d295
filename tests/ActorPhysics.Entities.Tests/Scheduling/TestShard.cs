using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A shard's replicated state and its leader's scheduler. The test plays the handlers and the other systems, and moves the time.</summary>
internal sealed class TestShard : INodeCapacity
{
    public const ulong Start = 1_800_000_000_000;
    public const int MaxCommandBytes = 64 * 1024;

    private readonly AppliedBatch _results = new();
    private Scheduler? _scheduler;
    private ulong _elapsedMs;

    public TestShard(
        int version = EntityVersions.Release06, ulong incarnation = 7, StateStore? store = null, KeysAtBirth? keys = null, ulong group = 1)
    {
        StateMachineDefinition definition = store is null
            ? EntityMachine.Definition
            : new(EntityEnvelope.Name, EntityMachine.Definition.Version, () => new EntityMachine(store)) { VerifiesSnapshots = false };
        State = new ReplicatedState(definition, new GroupId(group), SessionLimits.Default, keys) { Incarnation = new GroupIncarnation(incarnation) };
        Raise(version);
    }

    private TestShard(ReplicatedState state, ulong now)
    {
        State = state;
        Now = now;
    }

    public ReplicatedState State { get; }

    public EntityMachine Machine => (EntityMachine)State.Machine;

    public ulong Now { get; set; } = Start;

    public OutboxPolicy Policy { get; set; } = new() { MostInFlight = 4 };

    public PausedQueues Paused { get; set; } = PausedQueues.None;

    /// <summary>Nothing waits for the release of a restore unless a test says so.</summary>
    public HoldRules Holds { get; set; } = HoldRules.None;

    public Pressure Pressure { get; set; }

    /// <summary>Whether the leader is the one under which the work was queued.</summary>
    public bool IsFirstLeader { get; set; } = true;

    /// <summary>Adds to what the scheduler sees.</summary>
    public Func<ShardView, ShardView> Sees { get; set; } = view => view;

    public CapacityReading Reading => CapacityReading.Ample;

    public long MaxStateBytes => long.MaxValue;

    public ShardCalls Calls => new(Machine.Tables, Scheduler.ClaimsOf, DestinationPolicies.Uniform(Policy), new NodeId(1), new LogTime(Now));

    public Scheduler Scheduler => _scheduler ??= new Scheduler(new DestinationPolicies(_ => Policy, () => 1), randomSeed: 1);

    public static Send Message(string to, string name = "Note") =>
        new() { Entity = ByteString.CopyFromUtf8(to), Message = new Message { Name = name } };

    public static Send Call(string destination, string type = "Charge") =>
        new() { Destination = destination, Message = new Message { Name = type }, WantsAnswer = true };

    public static TimerRow Timer(string name, ulong due, ulong periodMs = 0) =>
        new() { Name = name, Due = due, PeriodMs = periodMs, Message = new Message { Name = name } };

    public static Outcome Sending(params IEnumerable<Send> sends) => new() { Sends = { sends } };

    public static Outcome Setting(params TimerRow[] timers) => new() { Timers = { timers } };

    public static string OwnerOf(Attempt attempt) => Encoding.UTF8.GetString(attempt.Owner);

    public long MaxBacklogOf(string queue) => Policy.MostBacklog;

    public bool IsLimitedByKey(string queue) => !OwedQueues.IsOfEntities(queue) && Policy.MaxRunningPerKey is not null;

    public void ReserveDisk(long deltaBytes) => throw new NotSupportedException();

    public void Released(long bytes) => throw new NotSupportedException();

    public void Raise(int version) => Apply(CommandKind.RaiseVersion, BitConverter.GetBytes(version));

    /// <summary>A shard that starts from this one's backup.</summary>
    public TestShard Restore(ulong incarnation, ulong generation = 9)
    {
        TestShard restored = Restart();
        restored.State.Incarnation = new GroupIncarnation(incarnation);
        restored.State.BeginRestored(new ConfigEpoch(generation), State.Incarnation);
        return restored;
    }

    /// <summary>A replica that starts from this one's snapshot.</summary>
    public TestShard Restart()
    {
        using var bytes = new MemoryStream();
        using (ReplicatedStateCapture capture = State.Capture(default))
        {
            capture.WriteTo(bytes);
        }

        bytes.Position = 0;
        var state = ReplicatedState.Restore(EntityMachine.Definition, bytes, out _);
        state.Incarnation = State.Incarnation;
        return new TestShard(state, Now);
    }

    public EntityRequest RequestOf(string entity, Outcome outcome)
    {
        outcome.Reply ??= new CallReply();
        outcome.Origin ??= new Origin();
        if (!outcome.Deleted)
        {
            outcome.State = ByteString.CopyFromUtf8("{}");
        }

        ulong version = Machine.Tables.RowOf(Encoding.UTF8.GetBytes(entity)).Version;
        var commit = new Commit { ExpectedVersion = version, Version = version + 1, Outcomes = { outcome } };
        return new EntityRequest { Key = ByteString.CopyFromUtf8(entity), Commit = commit };
    }

    public Verdict Commit(string entity, Outcome outcome) => Apply(RequestOf(entity, outcome));

    public Verdict Apply(EntityRequest request)
    {
        Apply(CommandKind.User, request.ToByteArray());
        Assert.Equal(CommandStatus.Applied, _results[default].Status);
        return (Verdict)_results[default].Result[0];
    }

    public byte[] Apply(CommandKind kind, byte[] payload)
    {
        var batch = new CommandBatchWriter();
        batch.Add(new CommandView { Kind = kind, Payload = payload });
        var at = new Coordinate(State.Applied.Group, ConfigEpoch.Founding, new LeaderEpoch(1), State.Applied.Index.Next);
        State.ApplyCommands(at, new LogTime(Now), batch.Take(), _results);
        return _results[default].Result.ToArray();
    }

    /// <summary>Moves the time on, and logs it.</summary>
    public void Wait(ulong milliseconds)
    {
        Now += milliseconds;
        _elapsedMs += milliseconds;
        Apply(CommandKind.NoteTime, []);
    }

    /// <summary>Settles what has ended, and returns the attempts that begin.</summary>
    /// <param name="afterStep">Is called after each turn of the scheduler.</param>
    public List<Attempt> Plan(Action? afterStep = null)
    {
        List<Attempt> begun = [];
        while (true)
        {
            var now = MonotonicTime.FromMilliseconds((long)_elapsedMs);
            Scheduler.Plan(Sees(new ShardView(Machine.Tables, Paused, now, new LogTime(Now), _ => IsFirstLeader)
            {
                Pressure = Pressure,
                MachineVersion = State.MachineVersion,
                Holds = Holds,
            }), begun);
            afterStep?.Invoke();
            if (Scheduler.TakeSettlements(MaxCommandBytes) is not { } settlements)
            {
                return begun;
            }

            Assert.InRange(settlements.CalculateSize(), 1, MaxCommandBytes);

            // Each command arrives twice, as after a lost reply.
            Apply(CommandKind.SettleOwed, settlements.ToByteArray());
            Apply(CommandKind.SettleOwed, settlements.ToByteArray());
            Scheduler.OnSettled(Machine.Tables, isApplied: true);
        }
    }

    public void End(Attempt attempt, AttemptResult result) =>
        Scheduler.End(attempt, result, MonotonicTime.FromMilliseconds((long)_elapsedMs), new LogTime(Now));

    public Origin OriginOf(Attempt attempt) => attempt.Item.Call.Origin ?? attempt.ToOrigin();

    /// <summary>The entity handles a timer or a message.</summary>
    public Verdict Handle(Attempt attempt, Outcome? outcome = null)
    {
        outcome ??= new Outcome();
        outcome.Origin = OriginOf(attempt);
        Verdict verdict = Commit(attempt.Item.Call.Key.ToStringUtf8(), outcome);
        End(attempt, AttemptResult.Done());
        return verdict;
    }

    public QueueStatus Queue(string name) =>
        Machine.ReadQueues(new LogTime(Now)).FirstOrDefault(queue => queue.Name == name) ?? new QueueStatus(name, 0, 0, Oldest: null);

    public DeadLetterChange ChangeDead(DeadLetterAction action) => ChangeDead(new DeadLetterFilter(), action, after: null);

    public DeadLetterChange ChangeDead(DeadLetterFilter filter, DeadLetterAction action, EffectId? after) =>
        Machine.ChangeDead(filter, action, after, new LogTime(Now), State.MachineVersion);
}
