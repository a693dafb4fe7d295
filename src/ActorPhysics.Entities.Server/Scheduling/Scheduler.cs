using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Progress;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// Decides which of a shard's timers, messages and calls are attempted, for one term of its leader. It is pure: rows, results and time go in, and
/// attempts and settlements come out. It holds only what is under way. See docs/design/scheduler.md.
/// </summary>
internal sealed class Scheduler(DestinationPolicies policies, ulong randomSeed)
{
    // What surrounds a command's payload, and each settlement in it.
    private const int CommandOverheadBytes = 256;
    private const int RowOverheadBytes = 8;

    private static readonly TimeSpan LongestPostponement = TimeSpan.FromSeconds(10);

    private readonly SplitMix64 _random = new(randomSeed);
    private readonly SortedDictionary<string, QueueScheduler> _queues = new(StringComparer.Ordinal);

    // In the order of their ends. The command that is under way holds the first ones. The last settlement of a run frees its lane.
    private readonly List<(Attempt Attempt, Settlement Settlement, Attempt? Frees)> _ended = [];

    // Ended attempts whose items may have left their lanes with a commit.
    private readonly List<(Attempt Attempt, AttemptResult Result)> _handled = [];
    private int _settling;
    private EntityTables? _tables;

    /// <summary>The attempts of a queue whose settlements are not applied yet.</summary>
    public IEnumerable<Attempt> ClaimsOf(string queue) => _queues.GetValueOrDefault(queue)?.Claims ?? [];

    /// <summary>Hears of each attempt that the scheduler gives up.</summary>
    public Action<Attempt, AttemptResult>? OnLost { get; init; }

    /// <inheritdoc cref="QueueScheduler.HoldsCalls"/>
    public bool HoldsCalls => _queues.Values.Any(queue => queue.HoldsCalls);

    /// <summary>
    /// Adds the attempts that begin now, and returns when to be called again if nothing happens before. A logged attempt must wait until its stage
    /// is <see cref="AttemptStage.Started"/>.
    /// </summary>
    public MonotonicTime Plan(ShardView view, List<Attempt> begun)
    {
        if (view.Tables != _tables)
        {
            // Keys have arrived in bulk.
            _tables = view.Tables;
            foreach (QueueScheduler queue in _queues.Values)
            {
                queue.ReadFromStart();
            }
        }

        foreach ((Attempt attempt, AttemptResult result) in _handled)
        {
            SettleRest(view, attempt, result);
        }

        _handled.Clear();
        int first = begun.Count;
        MonotonicTime wake = MonotonicTime.Never;
        foreach (QueueRow row in view.Tables.Queues.Rows)
        {
            if (row.Pending == 0)
            {
                continue;
            }

            if (!_queues.TryGetValue(row.Name, out QueueScheduler? queue))
            {
                queue = new QueueScheduler(row.Name, policies, (attempt, result) => End(attempt, result, attempt.Began, attempt.BeganAt));
                _queues.Add(row.Name, queue);
            }

            wake = MonotonicTime.Min(wake, queue.Plan(view, begun));
        }

        for (int i = first; i < begun.Count; i++)
        {
            if (begun[i].IsLogged)
            {
                _ended.Add((begun[i], begun[i].ToSettlement(SettlementKind.Start), begun[i]));
            }
        }

        return wake;
    }

    /// <summary>The process of a logged attempt has reported, and the shard has applied what the report changes.</summary>
    public void Hear(Settlement report, bool isOver, MonotonicTime now)
    {
        foreach (QueueScheduler queue in _queues.Values)
        {
            queue.Hear(report, isOver, now);
        }
    }

    public void End(Attempt attempt, AttemptResult result, MonotonicTime now, LogTime time)
    {
        FreeSlot(attempt, result, now);
        Settle(attempt, result, time, mayHaveLeft: attempt.IsLocal);
        if (result.LostBecause is not null)
        {
            OnLost?.Invoke(attempt, result);
        }
    }

    /// <summary>The first half of <see cref="End"/>. The lane stays claimed, and <see cref="Settle"/> must follow.</summary>
    public void FreeSlot(Attempt attempt, AttemptResult result, MonotonicTime now) => _queues[attempt.Item.Queue].End(attempt, result, now);

    /// <param name="mayHaveLeft">Whether a commit may have made the settlement needless. The next plan then looks that up.</param>
    public void Settle(Attempt attempt, AttemptResult result, LogTime time, bool mayHaveLeft)
    {
        if (mayHaveLeft && !result.Settlement.DoubtsRun)
        {
            _handled.Add((attempt, result));
        }
        else
        {
            AddSettlements(attempt, result, time, fromNumber: 0);
        }
    }

    /// <summary>Whether a settlement that is not applied yet has an answer for the entity.</summary>
    public bool IsLoggingAnswerOf(ReadOnlySpan<byte> entity)
    {
        foreach ((Attempt attempt, Settlement settlement, _) in _ended)
        {
            if (settlement.Answer is not null && attempt.Owner.SequenceEqual(entity))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Tells how a logged attempt has ended, so that a destination that is down gets few.</summary>
    public void NoteOutcome(Attempt attempt, DeliveryOutcome outcome) => _queues[attempt.Item.Queue].NoteOutcome(outcome);

    /// <summary>The settlement of a result. It may be called after the term.</summary>
    public Settlement Complete(Attempt attempt, AttemptResult result, LogTime time)
    {
        Settlement settlement = result.Settlement;
        settlement.Lane = attempt.Lane;
        settlement.Number = attempt.Item.Number;
        settlement.Attempts = attempt.Item.Attempts + (result.IsPostponed || attempt is { IsLogged: false, Item.Ending: not Ending.None } ? 0u : 1u);
        settlement.Attempt = attempt.IsLogged ? attempt.Record : null;
        settlement.IsFenced &= attempt.IsLogged;
        ReportedRuns.NoteIn(result, attempt);
        if (settlement.Kind == SettlementKind.Retry)
        {
            settlement.IsUnattempted = attempt is { Row.Run: not null, IsOwn: true } && !settlement.DoubtsRun;

            // The shard keeps the last reason, so the log needs each only once. That of an erased entity must not reach it.
            bool isNews = settlement.Reason != attempt.Item.LastFailure && attempt.Item.AfterErasure == 0;
            settlement.Reason = isNews ? settlement.Reason : "";
            settlement.RetryAt = time.UnixMilliseconds + (ulong)Math.Ceiling(PauseAfter(attempt, result, time).TotalMilliseconds);

            // Health measures a call's delay from this time, and a pause that its function has asked for is none.
            settlement.SentAt = result.ReplacesBackoff ? settlement.RetryAt : settlement.SentAt;
        }

        return settlement;
    }

    /// <summary>The next command for the shard; null while one is under way, or nothing has ended. <see cref="OnSettled"/> must follow.</summary>
    public Settlements? TakeSettlements(int maxCommandBytes)
    {
        if (_settling > 0 || _ended.Count == 0)
        {
            return null;
        }

        var command = new Settlements();
        for (int room = maxCommandBytes - CommandOverheadBytes; _settling < _ended.Count; _settling++)
        {
            Settlement next = _ended[_settling].Settlement;
            room -= next.CalculateSize() + RowOverheadBytes;
            if (room < 0 && _settling > 0)
            {
                break;
            }

            if (room < 0 && next.Answer is not null)
            {
                LostReplies.Replace(next, _ended[_settling].Attempt.Item, maxCommandBytes);
            }

            command.Rows.Add(next);
        }

        return command;
    }

    /// <param name="isApplied">If not, the settlements are offered again.</param>
    public void OnSettled(EntityTables tables, bool isApplied)
    {
        int applied = isApplied ? _settling : 0;
        _settling = 0;
        for (int i = 0; i < applied; i++)
        {
            if (_ended[i].Frees is { } claim)
            {
                _queues[claim.Item.Queue].Release(tables, claim);
            }
        }

        _ended.RemoveRange(0, applied);
    }

    private void SettleRest(ShardView view, Attempt attempt, AttemptResult result)
    {
        int before = _ended.Count;
        if (view.Tables.Lanes.Find(attempt.Lane.Span) is { } lane)
        {
            AddSettlements(attempt, result, view.Time, lane.Head.Number);
        }

        if (_ended.Count == before)
        {
            _queues[attempt.Item.Queue].Release(view.Tables, attempt);
        }
    }

    /// <param name="fromNumber">The items of a lane have rising numbers, and those below this one have left it.</param>
    private void AddSettlements(Attempt head, AttemptResult result, LogTime time, ulong fromNumber)
    {
        Add(head, result, isLast: result.Followers.Count == 0);
        for (int i = 0; i < result.Followers.Count; i++)
        {
            Add(head.Followers[i], result.Followers[i], isLast: i == result.Followers.Count - 1);
        }

        void Add(Attempt attempt, AttemptResult end, bool isLast)
        {
            if (attempt.Item.Number >= fromNumber)
            {
                _ended.Add((attempt, Complete(attempt, end, time), isLast ? head : null));
            }
        }
    }

    /// <summary>A postponed item has no count of failures, so its pause grows with its age.</summary>
    private TimeSpan PauseAfter(Attempt attempt, AttemptResult result, LogTime time)
    {
        if (result.ReplacesBackoff)
        {
            return result.RetryAfter > attempt.Policy.MinBackoff ? result.RetryAfter : attempt.Policy.MinBackoff;
        }

        if (!result.IsPostponed)
        {
            return attempt.Policy.PauseAfter(attempt.Item.Attempts + 1, result.RetryAfter, _random);
        }

        if (result.RetryAfter > TimeSpan.Zero || result.GoesOnAtOnce)
        {
            return result.RetryAfter;
        }

        double longest = Math.Min(LongestPostponement.TotalMilliseconds, attempt.Policy.MaxBackoff.TotalMilliseconds);
        double age = time.MillisecondsSince(new LogTime(attempt.Item.Since));
        var pause = TimeSpan.FromMilliseconds(Math.Min(longest, attempt.Policy.MinBackoff.TotalMilliseconds + (age / 4)));
        return _random.Between(pause / 2, pause);
    }
}
