using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// The shell of a <see cref="Scheduler"/>: it runs while its replica leads, makes the attempts and logs their settlements. Used on the loop.
/// </summary>
internal sealed class ShardScheduler : ILoopWork, ITimerTarget
{
    private const int MaxSettlementBytes = 512 * 1024;
    private const int MaxRunBytes = 384 * 1024;
    private const int MinSlow = 16;

    private static readonly TimeSpan PauseAfterLostCommand = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PauseAfterFault = TimeSpan.FromSeconds(1);

    private readonly NodeCore _node;
    private readonly EntityRuntime _runtime;
    private readonly ReplicaActor _replica;
    private readonly LoopQueue<(Term Term, Attempt Attempt, AttemptResult Result)> _ended;
    private readonly LoopQueue<(Term Term, EarlyDelivery Answer, CallReply? Reply)> _handled;
    private readonly List<Attempt> _begun = [];

    // Null while the replica may not deliver.
    private Term? _term;
    private LeaderEpoch _lastEpoch;

    // What the last plan saw.
    private (EntityTables? Tables, long Revision, PausedQueues? Paused, KeyOwnership? Keys) _seen;
    private (HoldRules Rules, PausedQueues Pauses, PausedQueues InForce) _holds =
        (HoldRules.None, PausedQueues.None, PausedQueues.None);
    private TimerHandle _timer;
    private bool _isPosted;

    public ShardScheduler(NodeCore node, EntityRuntime runtime, ReplicaActor replica)
    {
        _node = node;
        _runtime = runtime;
        _replica = replica;
        _ended = new(node.Loop, each => OnEnded(each.Term, each.Attempt, each.Result));
        _handled = new(node.Loop, each => OnHandled(each.Term, each.Answer, each.Reply));
    }

    /// <inheritdoc cref="QueueScheduler.HoldsCalls"/>
    public bool HoldsCalls => _term is { Scheduler.HoldsCalls: true };

    /// <summary>A new leader first applies an entry of its own epoch, so that it knows every settlement of the one before.</summary>
    private bool MayDeliver =>
        IsLeading && !FirstRaise.IsLacking(_replica) && _replica.Progress.Applied.LeaderEpoch == _replica.Epoch;

    private bool IsLeading =>
        _replica is { Role: LineRole.Leader, KeepsState: true, IsStopped: false, Engine.State.Machine: EntityMachine };

    /// <summary>
    /// Older data may owe work, which must not wait for a call or for a member that is down. A new shard owes none, so
    /// it leaves its founders time to start.
    /// </summary>
    private bool NeedsRaise => IsLeading && FirstRaise.IsLacking(_replica)
        && (_replica.Engine.State.MachineVersion > 1 || !_replica.Outbox.Pending.IsEmpty
            || Machine.Tables.Catalog.Rows.Any(static type => type.Entities > 0));

    /// <summary>Looked up once, because that pauses the groups' loops.</summary>
    private EntityShard? Shard => field ??= _runtime.FindShard(_replica.Group);

    private EntityMachine Machine => _replica.Machine<EntityMachine>();

    private bool HaveKeysMoved => !ReferenceEquals(_replica.Ownership, _seen.Keys);

    /// <summary>The replica applied something, or its role changed.</summary>
    public void OnReplicaMoved()
    {
        bool isNews = MayDeliver
            ? _term?.Epoch != _replica.Epoch || Machine.OwedRevision != _seen.Revision || _replica.Outbox.Paused != _seen.Paused
                || HaveKeysMoved
            : _term is not null || NeedsRaise;
        if (isNews)
        {
            Post();
        }
    }

    /// <inheritdoc cref="Scheduler.ClaimsOf"/>
    public IEnumerable<Attempt> ClaimsOf(string queue) => _term?.Scheduler.ClaimsOf(queue) ?? [];

    /// <inheritdoc cref="Scheduler.Hear"/>
    public void Hear(Settlement report, bool isOver)
    {
        _term?.Scheduler.Hear(report, isOver, _node.Loop.Now);
        if (isOver)
        {
            Post();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag) => Run();

    public void RunOnLoop()
    {
        _isPosted = false;
        Run();
    }

    /// <summary>Plans again soon.</summary>
    public void Post()
    {
        if (!_isPosted)
        {
            _isPosted = true;
            _node.Loop.Post(this);
        }
    }

    private void Run()
    {
        _node.Loop.CancelTimer(_timer);
        _timer = default;
        if (!MayDeliver)
        {
            EndTerm();
            _seen = default;
            if (NeedsRaise && FirstRaise.IsAwaitedBy(_replica))
            {
                _timer = _node.Loop.SetTimer(_node.Loop.Now + PauseAfterLostCommand, this, tag: 0);
            }

            return;
        }

        try
        {
            MonotonicTime wake = Step(FollowTerm());
            _timer = wake.IsNever ? default : _node.Loop.SetTimer(wake, this, tag: 0);
        }
        catch (InvariantViolationException fault)
        {
            EndTerm();
            _replica.Break(fault);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // The store holds all that matters, so a new term misses nothing.
            EndTerm();
            _node.Failures.Report($"The scheduler of {_replica.Group}", fault.GetType().Name, fault.Message, fault);
            _timer = _node.Loop.SetTimer(_node.Loop.Now + PauseAfterFault, this, tag: 0);
        }
    }

    private void EndTerm()
    {
        if (_term is { } term)
        {
            _term = null;
            term.Starting.ForEach(_runtime.Attempts.Withdraw);
            _runtime.Attempts.InterruptUnlogged(_replica.Group, static _ => true);
        }
    }

    private Term FollowTerm()
    {
        bool mayHaveUnknownAttempts = _term is null ? _lastEpoch == _replica.Epoch : _term.Epoch == _replica.Epoch && _seen.Tables != Machine.Tables;
        if (_term?.Epoch != _replica.Epoch)
        {
            EndTerm();
            var services = new ServiceDeliverer(_replica, _node.Writes, _runtime);
            var scheduler = new Scheduler(_node.Policies, _node.Random.NextBits()) { OnLost = ReportLost };
            _term = new Term(_replica.Epoch, scheduler, services, new EarlyDeliveries(scheduler, _node.Policies.Of(OwedQueues.Messages)));
            _lastEpoch = _replica.Epoch;
        }

        // The replica was halted for a while, or keys have arrived that may have left it earlier in this epoch.
        if (mayHaveUnknownAttempts)
        {
            _term.OwnFrom = _replica.Progress.Applied.Index.Next;
        }

        return _term;
    }

    private MonotonicTime Step(Term term)
    {
        EntityTables tables = Machine.Tables;
        if (term.IsSettled is { } isApplied)
        {
            term.IsSettled = null;
            term.Scheduler.OnSettled(tables, isApplied);
            BeginStarted(term);
        }

        if (HaveKeysMoved && _replica.Ownership is { } keys)
        {
            _runtime.Attempts.InterruptUnlogged(_replica.Group, attempt => !keys.Owns(attempt.Owner));
        }

        if (_replica.Outbox.Paused is var stored && stored != _seen.Paused)
        {
            var rules = new HoldRules(stored, _node.Policies.SentAfterRewind) { Destinations = _node.Destinations };
            _holds = (rules, stored.WithHoldOf(PausedQueues.None), _node.Policies.InForce(stored));
        }

        _seen = (tables, Machine.OwedRevision, _replica.Outbox.Paused, _replica.Ownership);
        DeclareAtMostOnce(term, tables);
        int version = _replica.Engine.State.MachineVersion;
        PausedQueues paused = version < EntityVersions.Release07 ? _holds.InForce : _holds.Pauses;
        var view = new ShardView(tables, paused, _node.Loop.Now, _node.Clock.WallTime, lane => IsOwn(term, lane))
        {
            Pressure = _node.ClientPressure.At(_node.Loop.Now),
            MachineVersion = version,
            Holds = _holds.Rules,
            Tenants = _runtime.Caller.Tenants,
            FailuresOf = term.Services.FailuresOf,
            IsLocal = entity => _replica.Ownership?.Owns(entity.Span) != false,
            MaxRunBytes = Math.Min(MaxRunBytes, _node.Options.Limits.MaxCommandBytes / 2),
            IsDraining = _runtime.Drain.HasBegun,
            NewRecord = () => _runtime.Attempts.NewRecord(_replica.Group, term.Epoch),
            PresenceOf = _runtime.Attempts.PresenceOf,
            Interrupt = _runtime.Attempts.Interrupt,

            // Deliveries share the node's own connection with its clients.
            MaxSlow = Math.Max(MinSlow, _node.Options.Limits.MaxPendingRequestsPerConnection / 2 / Math.Max(1, _node.Replicas.All.Count)),
        };
        _begun.Clear();
        MonotonicTime wake = EndAttempts(term, view);
        wake = MonotonicTime.Min(wake, term.Scheduler.Plan(view, _begun));
        foreach (Attempt attempt in _begun)
        {
            Begin(term, attempt);
        }

        if (term.Audit.Plan(tables, view.Now) is [_, ..] checks)
        {
            _ = Task.WhenAll(checks.Select(check => _runtime.Deliverer.CheckAsync(check, TicketAudit.Interval)));
        }

        wake = MonotonicTime.Min(wake, term.Audit.Due);
        if (view.Now < term.SettlesFrom)
        {
            return MonotonicTime.Min(wake, term.SettlesFrom);
        }

        if (term.Scheduler.TakeSettlements(Math.Min(MaxSettlementBytes, _node.Options.Limits.MaxCommandBytes)) is { } settlements)
        {
            LostReplies.Report(settlements.Rows, _node.Failures);
            _runtime.TellShard(_replica.Group, CommandKind.SettleOwed, EntityRequests.Encode(settlements), answer =>
            {
                if (answer.Outcome is ResponseOutcome.TooLarge or ResponseOutcome.BadRequest)
                {
                    _node.Failures.Report($"The scheduler of {_replica.Group}", $"{answer.Outcome}", answer.Detail, fault: null);
                }

                term.IsSettled = answer.IsDone;
                term.SettlesFrom = answer.IsDone ? default : _node.Loop.Now + PauseAfterLostCommand;
                Post();
            });
        }

        return wake;
    }

    /// <summary>The shard then marks each new call to these destinations, so that a leader with another policy cannot repeat it.</summary>
    private void DeclareAtMostOnce(Term term, EntityTables tables)
    {
        QueueNames own = _runtime.Attempts.AtMostOnce;
        bool isDeclared = tables.Catalog.AtMostOnce?.Equals(own) ?? own.Names.Count == 0;
        if (!isDeclared && !term.IsDeclaring)
        {
            term.IsDeclaring = true;
            byte[] command = EntityRequests.Encode(new Settlements { AtMostOnce = own });
            _runtime.TellShard(_replica.Group, CommandKind.SettleOwed, command, _ => term.IsDeclaring = false);
        }
    }

    private bool IsOwn(Term term, LaneRow lane) =>
        lane.Group == _replica.Group.Value && lane.LeaderEpoch == term.Epoch.Value && lane.ConfigEpoch >= _replica.Outbox.Generation.Value
        && lane.Index >= term.OwnFrom.Value;

    private void Begin(Term term, Attempt attempt)
    {
        if (OwedQueues.IsOfEntities(attempt.Item.Queue))
        {
            _ = DeliverAsync(term, attempt);
            return;
        }

        _runtime.Attempts.Add(attempt, term.Scheduler);
        if (attempt.IsLogged)
        {
            term.Starting.Add(attempt);
        }
        else
        {
            Call(term, attempt);
        }
    }

    private void BeginStarted(Term term)
    {
        // Starts are applied in their order.
        while (term.Starting is [{ Stage: not AttemptStage.Starting } attempt, ..])
        {
            bool isOverdue = attempt.Item.Deadline != 0 && attempt.Item.Deadline <= _node.Clock.WallTime.UnixMilliseconds;
            if (attempt.Stage == AttemptStage.Started && !isOverdue && !_runtime.Drain.HasBegun && _runtime.Attempts.TryBegin(attempt))
            {
                Call(term, attempt);
            }
            else
            {
                _runtime.Attempts.Withdraw(attempt);
            }

            term.Starting.RemoveAt(0);
        }
    }

    private void Call(Term term, Attempt attempt) => term.Services.Begin(attempt, result =>
    {
        _runtime.Attempts.Finish(attempt, term.Scheduler, result);
        if (attempt.IsLogged)
        {
            Report(attempt, result);
            term.Scheduler.NoteOutcome(attempt, result.Outcome);
        }
        else
        {
            OnEnded(term, attempt, result);
        }
    });

    private async Task DeliverAsync(Term term, Attempt attempt)
    {
        Task<CallReply?> earlyReply = term.Answers.TakeReplyAsync(attempt.Item);
        AttemptResult result = await _runtime.Deliverer.AttemptAsync(attempt, earlyReply, Shard).ConfigureAwait(false);
        _ended.Add((term, attempt, result));
    }

    private MonotonicTime EndAttempts(Term term, ShardView view)
    {
        while (term.Ended.TryDequeue(out (Attempt Attempt, AttemptResult Result) each))
        {
            if (term.Answers.End(view, each.Attempt, each.Result) is { } answer && _runtime.FindShard(_replica.Group) is { } shard)
            {
                _ = AwaitHandlerAsync(term, answer);
                shard.Deliver(answer.Call, _runtime.Caller.AllowBreakpoints(_node.Policies.Of(OwedQueues.Messages).Timeout), answer);
            }
        }

        return term.Answers.ReleaseOverdue(view);
    }

    private async Task AwaitHandlerAsync(Term term, EarlyDelivery answer) => _handled.Add((term, answer, await answer.Reply.ConfigureAwait(false)));

    private void OnHandled(Term term, EarlyDelivery answer, CallReply? reply)
    {
        if (term == _term)
        {
            term.Answers.OnHandled(answer, reply, _node.Clock.WallTime);
            Post();
        }
    }

    private void OnEnded(Term term, Attempt attempt, AttemptResult result)
    {
        // Otherwise the next leader finds in the store what is left to do.
        if (term == _term)
        {
            Report(attempt, result);
            if (result.Followers is [.., var last])
            {
                Report(attempt.Followers[result.Followers.Count - 1], last);
            }

            term.Ended.Enqueue((attempt, result));
            Post();
        }
    }

    private void ReportLost(Attempt attempt, AttemptResult result)
    {
        string detail = $"{EffectIds.Decode(attempt.Item.Id)}: {result.LostBecause}";
        _node.Failures.ReportDelivery(attempt.Item.Queue, "lost attempt", detail, fault: null);
        Report(attempt, result);
    }

    /// <summary>The node's carrier logs the failures of calls, and an entity's own node those of its handlers.</summary>
    private void Report(Attempt attempt, AttemptResult result)
    {
        OwedItem item = attempt.Item;
        if (result.Fault is { } fault)
        {
            _node.Failures.ReportDelivery(item.Queue, fault.GetType().Name, result.Settlement.Reason, fault);
        }

        if (result.Settlement.Kind == SettlementKind.Dead && (item.IsAnswered || !Questions.IsQuestion(item)))
        {
            _node.Failures.ReportGivenUp(item.Queue,
                $"{EffectIds.Decode(item.Id)} after {item.Attempts + 1} attempt(s)", result.Settlement.Reason);
        }
    }

    /// <summary>An unbroken time in which the replica may deliver.</summary>
    private sealed class Term(LeaderEpoch epoch, Scheduler scheduler, ServiceDeliverer services, EarlyDeliveries answers)
    {
        public LeaderEpoch Epoch => epoch;

        public Scheduler Scheduler => scheduler;

        public ServiceDeliverer Services => services;

        public EarlyDeliveries Answers => answers;

        /// <summary>The attempts that have ended since the last plan.</summary>
        public Queue<(Attempt Attempt, AttemptResult Result)> Ended { get; } = [];

        public TicketAudit Audit { get; } = new();

        /// <summary>The logged attempts whose start may or may not be committed.</summary>
        public List<Attempt> Starting { get; } = [];

        public bool IsDeclaring { get; set; }

        /// <summary>Others may have attempted what became the head of its lane at an earlier entry.</summary>
        public LogIndex OwnFrom { get; set; }

        /// <summary>Whether the last settlements were applied; null once the scheduler has heard of it.</summary>
        public bool? IsSettled { get; set; }

        public MonotonicTime SettlesFrom { get; set; }
    }
}
