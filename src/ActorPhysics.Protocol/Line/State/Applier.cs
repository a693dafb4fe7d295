using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Reads;

namespace ActorPhysics.Protocol.Line.State;

/// <summary>
/// Moves A towards C, one bounded run of entries at a time, and remembers who waits for what: writes for their entry to be applied, reads
/// for A to reach their frontier. It outlives roles, because an entry committed by a deposed leader still answers its clients.
/// </summary>
internal sealed class Applier(ReplicaState state, ApplyHistory history)
{
    /// <summary>Of entries in a run, or one entry. The replica hears nobody meanwhile, and after a restart each command may have to fetch its part of the state.</summary>
    private const int MostBytes = 128 * 1024;

    /// <summary>Of a run from a backlog. The replicas of a restarted node take turns at those, and each vote or acknowledgement waits for several rounds.</summary>
    private const int BacklogBytes = 16 * 1024;

    // Requests by the entry that holds their commands, oldest first.
    private readonly Queue<(LogIndex Index, IReadOnlyList<RequestToken> Requests)> _writes = new();

    // Reads whose frontier is certified but not applied yet, in order of arrival.
    private readonly List<WaitingRead> _reads = [];

    private LogIndex _handedOut = state.Boundaries.Applied;
    private LogIndex _committedAtLastRun;
    private ApplyHistory _history = history;

    // The record that withdrew the journal's claim that the next entry was never applied.
    private RecordNumber _withdrawal;

    private readonly record struct WaitingRead(LineReadLevel Level, IReadOnlyList<RequestToken> Requests,
        LogIndex Frontier, ReadCertificate Certificate, MonotonicTime Since);

    public void AwaitWrite(LogIndex index, IReadOnlyList<RequestToken> requests)
    {
        if (requests.Count > 0 && IsHalted)
        {
            state.Emit(new RefuseRequests(requests, Refusal.OutcomeUnknown, state.Leader));
        }
        else if (requests.Count > 0)
        {
            _writes.Enqueue((index, requests));
        }
    }

    /// <summary>Serves the reads once A reaches the certificate's frontier.</summary>
    public void AwaitRead(LineReadLevel level, IReadOnlyList<RequestToken> requests, LogIndex frontier, ReadCertificate certificate)
    {
        if (state.Boundaries.Applied >= frontier)
        {
            state.Emit(new ServeReads(level, requests, frontier, certificate));
        }
        else if (IsHalted)
        {
            state.Emit(new RefuseRequests(requests, Refusal.Unavailable, state.Leader));
        }
        else
        {
            _reads.Add(new WaitingRead(level, requests, frontier, certificate, state.Now));
        }
    }

    /// <summary>Hands out the next committed entries unless some are being applied.</summary>
    public void Advance()
    {
        LogIndex applied = state.Boundaries.Applied;
        LogIndex committed = state.Boundaries.Committed;
        if (_handedOut > applied || committed <= applied)
        {
            return;
        }

        committed = ApplicableThrough(applied, committed);
        if (committed == applied || state.Log.NeedsLoad(applied.Next))
        {
            return;
        }

        CommitCertificate certificate = state.LatestCommit
            ?? throw new InvariantViolationException("CertificateValidity", $"C is {committed} without a certificate");
        if (state.HeldCommit is { } held && held.Frontier.Index > applied)
        {
            // Clients that still wait from when this replica led get a proof that this log can bear out.
            certificate = held;
            committed = LogIndex.Min(committed, held.Frontier.Index);
        }

        IReadOnlyList<LogEntry> next = NextRun(applied, committed);
        var entries = new EntryToApply[next.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            LogIndex index = next[i].Position.Index;
            entries[i] = new EntryToApply(next[i], state.Configurations.EpochOfEntryAt(index), TakeWaiting(index));
        }

        _handedOut = next[^1].Position.Index;
        state.Emit(new ApplyEntries(entries, certificate, state.Log.Runs));
    }

    private IReadOnlyList<LogEntry> NextRun(LogIndex applied, LogIndex through)
    {
        int count = (int)Math.Min(through.DistanceFrom(applied), (ulong)state.Options.MaximumApplyEntries);
        LogIndex committed = state.Boundaries.Committed;
        if (HasBacklog)
        {
            // Twice what was committed meanwhile, so that short runs do not make the backlog grow.
            int toGain = (int)Math.Min(2 * committed.DistanceFrom(LogIndex.Min(_committedAtLastRun, committed)), (ulong)count);
            count = Math.Max(toGain, state.Log.Slice(applied.Next, count, BacklogBytes).Count);
        }

        _committedAtLastRun = committed;
        return state.Log.Slice(applied.Next, count, MostBytes);
    }

    /// <summary>How much of the committed log may be applied now. See docs/design/bad-commands.md.</summary>
    private LogIndex ApplicableThrough(LogIndex applied, LogIndex committed)
    {
        if (_history.IsDamaged)
        {
            _history = _history.Including(state.Log.Tail, state.Damage is not null);
        }

        // A log under repair, or one that ends before this replica joined, may lack the quarantine of an entry that it holds.
        if (IsHalted || state.Damage is not null || !state.Configurations.Knows(state.Self))
        {
            return applied;
        }

        if (state.NeverAppliedFrom > applied.Next)
        {
            return LogIndex.Min(committed, state.NeverAppliedFrom.Previous);
        }

        if (state.NeverAppliedFrom != LogIndex.Zero)
        {
            state.NeverAppliedFrom = LogIndex.Zero;
            _withdrawal = state.Record(state.CurrentPromise());
        }

        return state.Journal.Durable < _withdrawal ? applied : committed;
    }

    /// <summary>While this holds, the state machine's state may be half changed: it is neither read nor captured.</summary>
    public bool IsHalted { get; private set; }

    /// <summary>Takes back the entries after <paramref name="through"/>, and hands out none until <see cref="Resume"/>.</summary>
    public void Halt(LogIndex through)
    {
        IsHalted = true;
        _handedOut = through;
        Abandon();
        if (_history.RulesOut(state.Log.PositionAt(through.Next)))
        {
            state.NeverAppliedFrom = through.Next;
            state.Record(state.CurrentPromise());
        }
    }

    public void Resume() => (IsHalted, WantedState) = (false, LogIndex.Zero);

    /// <summary>From which index on a snapshot may replace the state, although the log here reaches it; zero if none is wanted. Invariant: only while halted.</summary>
    public LogIndex WantedState { get; private set; }

    public void WantState(bool isWanted) => WantedState = isWanted && IsHalted ? state.Boundaries.Committed : LogIndex.Zero;

    /// <summary>Whether a snapshot would move the state on. Otherwise the log does that, and going back is never right (Pitfall 21).</summary>
    public bool Needs(LogIndex snapshot) => snapshot > (WantedState == LogIndex.Zero ? state.Boundaries.Committed : state.Boundaries.Applied);

    public void OnApplied(LogIndex through)
    {
        Invariant.Require(through == _handedOut, "StateMachineSafety", (through, applier: this),
            static x => $"the state machine applied through {x.through}, it was handed entries through {x.applier._handedOut}");
        state.Boundaries.ApplyTo(through);
        state.Boundaries.StabilizeRead(through);
        ServeReached();
    }

    /// <summary>The applied state became a snapshot's. The results of the entries that it skips are not known here.</summary>
    public void OnInstalled()
    {
        Resume();
        _handedOut = state.Boundaries.Applied;
        while (_writes.TryPeek(out (LogIndex Index, IReadOnlyList<RequestToken> Requests) skipped) && skipped.Index <= _handedOut)
        {
            state.Emit(new RefuseRequests(_writes.Dequeue().Requests, Refusal.OutcomeUnknown, state.Leader));
        }

        state.Boundaries.StabilizeRead(_handedOut);
        ServeReached();
    }

    /// <summary>Whether a read or a write still waits for something to be applied.</summary>
    public bool IsAwaited => _writes.Count > 0 || _reads.Count > 0;

    /// <summary>Whether more committed entries wait than one run may have.</summary>
    public bool HasBacklog => state.Boundaries.Committed.Value > state.Boundaries.Applied.Value + (ulong)state.Options.MaximumApplyEntries;

    /// <summary>True while entries are being applied: the state machine is then ahead of A.</summary>
    public bool IsBusy => _handedOut > state.Boundaries.Applied;

    /// <summary>A deposed leader cannot know what becomes of its wet cement; what is committed already will still be answered.</summary>
    public void AbandonWetWrites(ReplicaId leaderHint)
    {
        int kept = _writes.Count;
        var unknown = new List<RequestToken>();
        for (int i = 0; i < kept; i++)
        {
            (LogIndex Index, IReadOnlyList<RequestToken> Requests) waiting = _writes.Dequeue();
            if (waiting.Index <= state.Boundaries.Committed)
            {
                _writes.Enqueue(waiting);
            }
            else
            {
                unknown.AddRange(waiting.Requests);
            }
        }

        if (unknown.Count > 0)
        {
            state.Emit(new RefuseRequests(unknown, Refusal.OutcomeUnknown, leaderHint));
        }
    }

    /// <summary>Ends certified reads that A has not reached for too long, because this replica is cut off from the log.</summary>
    public void RefuseReadsOlderThan(MonotonicTime time)
    {
        for (int i = _reads.Count - 1; i >= 0; i--)
        {
            if (_reads[i].Since < time)
            {
                state.Emit(new RefuseRequests(_reads[i].Requests, Refusal.Unavailable, state.Leader));
                _reads.RemoveAt(i);
            }
        }
    }

    /// <summary>Ends all certified reads.</summary>
    public void RefuseReads() => RefuseReadsOlderThan(MonotonicTime.Never);

    /// <summary>Nothing will be applied here any more: what is in the log may have its effect elsewhere.</summary>
    public void Abandon()
    {
        RefuseReads();
        while (_writes.TryDequeue(out (LogIndex Index, IReadOnlyList<RequestToken> Requests) waiting))
        {
            state.Emit(new RefuseRequests(waiting.Requests, Refusal.OutcomeUnknown, state.Leader));
        }
    }

    private IReadOnlyList<RequestToken> TakeWaiting(LogIndex index)
    {
        if (_writes.TryPeek(out (LogIndex Index, IReadOnlyList<RequestToken> Requests) oldest) && oldest.Index == index)
        {
            return _writes.Dequeue().Requests;
        }

        return [];
    }

    private void ServeReached()
    {
        LogIndex applied = state.Boundaries.Applied;
        for (int i = 0; i < _reads.Count;)
        {
            if (_reads[i].Frontier <= applied)
            {
                WaitingRead ready = _reads[i];
                state.Emit(new ServeReads(ready.Level, ready.Requests, ready.Frontier, ready.Certificate));
                _reads.RemoveAt(i);
            }
            else
            {
                i++;
            }
        }
    }

    public Applier Fork(ReplicaState forked)
    {
        var fork = new Applier(forked, _history) { _handedOut = _handedOut, _committedAtLastRun = _committedAtLastRun, _withdrawal = _withdrawal, IsHalted = IsHalted, WantedState = WantedState };
        foreach ((LogIndex Index, IReadOnlyList<RequestToken> Requests) waiting in _writes)
        {
            fork._writes.Enqueue(waiting);
        }

        fork._reads.AddRange(_reads);
        return fork;
    }

    public void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_handedOut);
        digest.Add(IsHalted);
        digest.Add(WantedState);
        digest.Add(state.NeverAppliedFrom);
        digest.Add(state.Journal.Awaited(_withdrawal));
        digest.Add(_writes.Count);
        foreach ((LogIndex index, IReadOnlyList<RequestToken> requests) in _writes)
        {
            digest.Add(index);
            digest.Add(requests);
        }

        digest.Add(_reads.Count);
        foreach (WaitingRead read in _reads)
        {
            digest.Add((ulong)read.Level);
            digest.Add(read.Requests);
            digest.Add(read.Frontier);
            digest.AddAge(read.Since, state.Options.ElectionTimeoutMaximum);
        }
    }
}
