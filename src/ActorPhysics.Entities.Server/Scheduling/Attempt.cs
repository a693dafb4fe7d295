using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Upgrade;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>What the scheduler sees of its shard at one moment.</summary>
/// <param name="Paused">The queues that stand still. From version 25 on, a rewind holds single lanes instead.</param>
/// <param name="Time">The time of day.</param>
/// <param name="IsOwn">Whether no other leader, and no other scheduler, can have attempted the head of a lane.</param>
internal sealed record ShardView(EntityTables Tables, PausedQueues Paused, MonotonicTime Now, LogTime Time, Func<LaneRow, bool> IsOwn)
{
    public Pressure Pressure { get; init; }

    public int MachineVersion { get; init; } = EntityVersions.Release07;

    public TenantRule Tenants { get; init; } = TenantRule.ByConvention;

    public HoldRules Holds { get; init; } = HoldRules.None;

    /// <summary>How many deliveries of a queue may run without a slot.</summary>
    public int MaxSlow { get; init; } = 1024;

    /// <summary>What this leader knows of the failed attempts at a call; null if nothing.</summary>
    public Func<OwedItem, FailedAttempts?> FailuresOf { get; init; } = static _ => null;

    /// <summary>Whether a commit of this entity can settle what the shard owes it.</summary>
    public Func<ByteString, bool> IsLocal { get; init; } = static _ => false;

    /// <summary>Of the messages that travel together.</summary>
    public int MaxRunBytes { get; init; }

    /// <summary>Whether the node stops, so that no call begins.</summary>
    public bool IsDraining { get; init; }

    /// <summary>Returns a record with a new id, and with what it says of this process and this leader.</summary>
    public Func<LoggedAttempt> NewRecord { get; init; } = static () => new LoggedAttempt();

    /// <summary>What is known of the process of an attempt that has been silent since a time.</summary>
    public Func<LoggedAttempt, MonotonicTime, Presence> PresenceOf { get; init; } = static (_, _) => Presence.Unknown;

    /// <summary>Tells an attempt that its call is ending, if it runs in this process.</summary>
    public Action<LoggedAttempt> Interrupt { get; init; } = static _ => { };
}

/// <param name="IsWhole">Whether the history has every attempt of this cluster.</param>
/// <param name="WereTurnedAway">Whether the other system has certainly carried out none of those in the history.</param>
internal sealed record FailedAttempts(AttemptHistory History, bool IsWhole, DeliveryResult Last, bool WereTurnedAway);

/// <summary>One attempt at the head of a lane. The lane is claimed from its start until its settlement is applied.</summary>
internal sealed class Attempt(ByteString lane, LaneRow row, OutboxPolicy policy, ShardView view)
{
    private readonly bool _isOwnLane = view.IsOwn(row) || row.Head is { IsAlwaysLogged: true, Starts: 0 };

    // A shard of version 24 passes it on to the work that follows.
    private readonly ulong _headStartMs = ShardHeadStarts.Of(view.Tables, row.Head, view.Time);

    public ByteString Lane => lane;

    public LaneRow Row => row;

    public OwedItem Item => row.Head;

    public OutboxPolicy Policy => policy;

    /// <summary>The entity that owes the item.</summary>
    public ReadOnlySpan<byte> Owner => EntityKeys.EntityOf(lane.Span);

    public MonotonicTime Began { get; } = view.Now;

    public LogTime BeganAt { get; } = view.Time;

    /// <inheritdoc cref="RewindsFeature.MayRepeat"/>
    public bool MayRepeat { get; } =
        RewindsFeature.MayRepeat(view.Tables, row.Head, view.Time) || view.Holds.Paused.AwaitsRelease(row.Head.Queue);

    /// <summary>The last put-back of the entity that owes the item; null if it has had none.</summary>
    public Replacement? PutBack { get; } = Members.Find(view.Tables, EntityKeys.EntityOf(lane.Span))?.Replacement;

    /// <inheritdoc cref="WaitingWork.StaysInside"/>
    public bool StaysInside { get; } = WaitingWork.StaysInside(view.Tables, EntityKeys.EntityOf(lane.Span), row.Head);

    /// <summary>Returns another system's answer in a form that all replicas of the shard know.</summary>
    public ServiceAnswer Fit(ServiceAnswer answer) =>
        view.MachineVersion < EntityVersions.Release07 ? PackedAnswers.Pack(answer) : answer;

    /// <summary>Whether no other leader, and no lost history, can have attempted the item.</summary>
    public bool IsOwn => _isOwnLane && !Item.IsInherited && !MayRepeat;

    /// <summary>Whether it is certain that no earlier attempt has taken effect.</summary>
    public bool IsFirst => IsOwn && Item.Attempts == 0;

    /// <summary>Whether it is certain that no leader of this cluster has attempted the item since it was queued.</summary>
    public bool IsUnattemptedHere => _isOwnLane && Item.Attempts == 0;

    /// <inheritdoc cref="ShardView.FailuresOf"/>
    public FailedAttempts? Failures => view.FailuresOf(Item);

    /// <summary>Whether a failure gives the item up.</summary>
    public bool IsLast => Item.IsAtMostOnce || Item.Attempts + 1 >= policy.MostAttempts;

    /// <summary>Whether this is a call that gets one attempt at most, and may have had it.</summary>
    public bool WouldBeSecond => Item.IsAtMostOnce
        ? Item.Attempts > 0
        : policy.MostAttempts == 1 && !OwedQueues.IsOfEntities(Item.Queue) && (Item.Attempts > 0 || !_isOwnLane);

    /// <summary>Null for a timer or a message, and for an attempt that reaches nobody.</summary>
    public LoggedAttempt? Record { get; private set; } = row.Head.Running;

    /// <summary>Whether it begins only once its <see cref="Record"/> is committed.</summary>
    public bool IsLogged => Record is { Serial: > 0 };

    /// <summary>Null unless this process makes it at another system.</summary>
    public RunningCall? Call { get; set; }

    /// <summary>Whether it is a timer or message whose commit takes it from its lane.</summary>
    public bool IsLocal { get; set; }

    /// <summary>The next messages of its lane, which travel with it under its claim and its slot.</summary>
    public IReadOnlyList<Attempt> Followers { get; set; } = [];

    public AttemptStage Stage { get; set; }

    /// <summary>Among the deliveries that hold a slot.</summary>
    public LinkedListNode<Attempt>? Place { get; set; }

    /// <summary>The scheduler has passed over a row of its lane meanwhile, and must come back to that.</summary>
    public bool WasPassed { get; set; }

    /// <summary>What the receiver of a message learns of it.</summary>
    public Origin ToOrigin() =>
        new()
        {
            Receipt = EffectIds.ReceiptOf(Item),
            SentAt = Item.SentAt,
            HeadStartMs = _headStartMs,
            FirstRun = Item.FirstRun,
        };

    /// <summary>The command that rules out every copy of a message. Another receiver gets no reason, which the sender's erasure would miss.</summary>
    public EntityRequest ToClose(string reason) => new()
    {
        Key = Item.Call.Key,
        Close = RepeatedWork.WithoutFirstRun(ToOrigin()),
        CloseReason = Owner.SequenceEqual(Item.Call.Key.Span) ? reason : "",
    };

    public void CreateRecord()
    {
        ulong timeIsUp = BeganAt.UnixMilliseconds + (ulong)policy.Timeout.TotalMilliseconds;
        Record = view.NewRecord();
        Record.Number = Item.Attempts + 1;
        Record.Serial = policy.LogsAttempts || Item.IsAtMostOnce || Item.IsAlwaysLogged ? Item.Starts + 1 : 0;
        Record.StartedAt = BeganAt.UnixMilliseconds;
        Record.Deadline = Item.Deadline == 0 ? timeIsUp : Math.Min(timeIsUp, Item.Deadline);
        Record.IsLast = IsLast;
    }

    /// <summary>A start, a heartbeat or a checkpoint.</summary>
    public Settlement ToSettlement(SettlementKind kind) =>
        new() { Kind = kind, Lane = lane, Number = Item.Number, Attempt = Record, SeenState = row.State, SeenRank = row.Rank };
}

internal enum AttemptStage
{
    /// <summary>It runs and holds a slot.</summary>
    Running,

    /// <summary>Its handler takes long, so it has given its slot back.</summary>
    Slow,

    /// <summary>It holds a slot, and waits for its start to be logged.</summary>
    Starting,

    /// <summary>Its start is committed. From here on the scheduler knows it only from the store, as it does those of former leaders.</summary>
    Started,

    /// <summary>It reaches nobody, and only moves its lane for a <see cref="KeyLimiter"/>.</summary>
    Order,
    Ended,
}

/// <summary>How an attempt ended. The scheduler adds the lane, the count of attempts and the time of a retry to the settlement.</summary>
internal sealed record AttemptResult(Settlement Settlement, DeliveryOutcome Outcome)
{
    /// <summary>Those of the first <see cref="Attempt.Followers"/>. The others count as not attempted.</summary>
    public IReadOnlyList<AttemptResult> Followers { get; init; } = [];

    /// <summary>The least pause before the next attempt.</summary>
    public TimeSpan RetryAfter { get; init; }

    /// <summary>Whether <see cref="RetryAfter"/> takes the place of the backoff.</summary>
    public bool ReplacesBackoff { get; init; }

    /// <summary>Null unless this is a result of <see cref="Lost"/>.</summary>
    public string? LostBecause { get; private init; }

    /// <summary>Why a timer or message did not reach its entity.</summary>
    public Exception? Fault { get; init; }

    /// <summary>The item has to wait through no fault of its own, so the attempt does not count.</summary>
    public bool IsPostponed { get; private init; }

    /// <summary>Whether a postponed item only lets other work come between, and needs no pause.</summary>
    public bool GoesOnAtOnce { get; init; }

    public static AttemptResult Done() => new(new Settlement(), DeliveryOutcome.Delivered);

    public static AttemptResult Failed(string reason) => new(new Settlement { Kind = SettlementKind.Retry, Reason = reason }, DeliveryOutcome.Failed);

    public static AttemptResult Dead(string reason) => new(new Settlement { Kind = SettlementKind.Dead, Reason = reason }, DeliveryOutcome.Refused);

    /// <summary>The end of an attempt at a call whose outcome nobody will learn.</summary>
    public static AttemptResult Lost(Attempt attempt, string reason)
    {
        bool isFinal = (attempt.IsLast || attempt.Record is { IsLast: true }) && attempt.Item.Ending == Ending.None;
        AttemptResult result = isFinal
            ? new AttemptResult(LoggedAttempts.InDoubt(attempt.Item, reason), DeliveryOutcome.Failed)
            : Failed(DeadLetters.Describe(attempt.Item, reason));
        return result with { LostBecause = reason };
    }

    /// <summary>The lane waits for the release of a rewind.</summary>
    /// <param name="leaves">See <see cref="LaneRow.Leaves"/>.</param>
    public static AttemptResult Held(ulong leaves = 0) =>
        Postponed() with { Settlement = new Settlement { Kind = SettlementKind.Retry, Holds = true, Leaves = leaves } };

    public static AttemptResult Postponed(SettlementKind kind = SettlementKind.Retry) =>
        new(new Settlement { Kind = kind }, DeliveryOutcome.Refused) { IsPostponed = true };
}
