using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Bft;

/// <summary>Decides when a view ends, and starts the next one.</summary>
internal sealed class ViewChanger(BftMemberState state, RequestPool pool)
{
    private const int MaxDoublings = 6;

    // Without requests nobody waits, so a silent leader gets more time.
    private const int IdleTimeouts = 2;

    // A leader that commits one request per timeout would otherwise let the queue grow until every call times out.
    private const int BacklogTimeouts = 4;

    private readonly SortedDictionary<NodeId, BftVote> _complaints = [];
    private readonly SortedDictionary<NodeId, BftMessage.ViewChange> _changes = [];
    private SignedRequest? _timed;
    private int _waitedTicks;
    private int _silentTicks;
    private long _viewTicks;
    private int _doublings;

    /// <summary>On the leader that started the view: the block that it must propose first.</summary>
    public Block? Inherited { get; private set; }

    private BftGroup Group => state.Group;

    public void Heard(NodeId from) => _silentTicks = from == state.Leader ? 0 : _silentTicks;

    public void Tick()
    {
        if (state.IsViewStarted && (_timed is null || _timed != pool.Oldest))
        {
            (_timed, _waitedTicks, _doublings) = (pool.Oldest, 0, 0);
        }

        int timeout = state.Options.TimeoutTicks << _doublings;
        _silentTicks = state.Leader == state.Self ? 0 : _silentTicks + 1;
        bool isBacklogOld = Math.Min(pool.OldestAgeTicks, ++_viewTicks) > BacklogTimeouts * timeout;
        if (++_waitedTicks > timeout || _silentTicks > IdleTimeouts * timeout || isBacklogOld)
        {
            Complain(state.View + 1);
        }

        if (_waitedTicks > 0 && _waitedTicks % (state.Options.TimeoutTicks / 2) == 0 && pool.Oldest is { } oldest)
        {
            state.Send(new BftMessage.Request(oldest));
        }
    }

    public void Retransmit()
    {
        if (!state.IsViewStarted)
        {
            Complain(state.View);
            ReportLock();

            // Their authors forget them in a restart, and this member cannot return to the old view.
            foreach (BftVote[] complaints in state.Complaints.Chunk(BftMessage.Votes.MaxItems))
            {
                state.Send(new BftMessage.Votes(complaints));
            }
        }

        if (WantedBy(state.Self) > state.StartedView)
        {
            state.Send(new BftMessage.Votes([_complaints[state.Self]]));
        }
    }

    /// <summary>Asks for a view. This promises nothing, so it is not stored.</summary>
    public void Complain(ulong view)
    {
        if (state.MayVote && view > WantedBy(state.Self))
        {
            state.Send(new BftMessage.Votes([_complaints[state.Self] = state.Sign(new Statement(StatementKind.Complaint, view, 0, default))]));
            CountComplaints();
        }
    }

    public void OnComplaint(BftVote vote)
    {
        if (state.MayVote && vote.Statement.View > Math.Max(state.View, WantedBy(vote.Author)) && Group.IsValid(vote))
        {
            _complaints[vote.Author] = vote;
            CountComplaints();
        }
    }

    public void OnViewChange(BftMessage.ViewChange change)
    {
        (Statement statement, NodeId author, _) = change.Report.Vote;
        bool isNews = !_changes.TryGetValue(author, out BftMessage.ViewChange? known) || ViewOf(known) < statement.View || (ViewOf(known) == statement.View && !IsUsable(known));
        if (isNews && statement.View > state.StartedView && Group.LeaderOf(statement.View) == state.Self && Group.IsValid(change.Report, statement.View)
            && change.Report.Lock == (change.Lock?.Statement ?? default) && change.Block?.IsNamedBy(change.Report.Lock) != false
            && (change.Lock is null || Group.IsValid(change.Lock, StatementKind.Prepare)))
        {
            _changes[author] = change;
        }
    }

    public void OnKeyChanged(NodeId member)
    {
        _complaints.Remove(member);
        _changes.Clear();
    }

    public void OnNewView(BftMessage.NewView start)
    {
        // Until its peers have answered, the stored view must stay comparable with the view changes that they show.
        if ((state.IsAdmitted || state.IsBarred) && start.View >= state.View && start.View > state.StartedView && Group.IsValid(start))
        {
            state.Store(new BftRecord.ViewStarted(start));
            ResetTimers();
        }
    }

    public void TryStartView()
    {
        if (state.IsViewVoid)
        {
            Complain(state.View + 1);
        }

        if (!state.MayVote || state.IsViewStarted || state.Leader != state.Self)
        {
            return;
        }

        BftMessage.ViewChange[] changes = [.. _changes.Values.Where(change => ViewOf(change) == state.View && IsUsable(change))];
        if (changes.Length >= Group.QuorumSize)
        {
            BftMessage.ViewChange highest = changes.Aggregate((best, change) => change.Report.Lock.Outranks(best.Report.Lock) ? change : best);
            var start = new BftMessage.NewView(state.Sign(highest.Report.Lock.QuotedIn(StatementKind.NewView, state.View)), [.. changes.Select(change => change.Report)], highest.Lock);
            Inherited = highest.Block;
            _changes.Clear();
            state.Store(new BftRecord.ViewStarted(start));
            state.Send(start);
            ResetTimers();
        }
    }

    private static ulong ViewOf(BftMessage.ViewChange change) => change.Report.Vote.Statement.View;

    /// <summary>A lock without its block could bind the view to a block that nobody supplies.</summary>
    private bool IsUsable(BftMessage.ViewChange change) => change.Block is not null || change.Report.Lock.Index <= state.Committed;

    private ulong WantedBy(NodeId member) => _complaints.GetValueOrDefault(member)?.Statement.View ?? 0;

    private ulong WantedByAtLeast(int members) => Group.Members.Select(WantedBy).OrderDescending().ElementAt(members - 1);

    private void CountComplaints()
    {
        Complain(WantedByAtLeast(Group.WeakQuorumSize));
        if (WantedByAtLeast(Group.QuorumSize) is var view && view > state.View)
        {
            state.Store(new BftRecord.ViewEntered(view, [.. _complaints.Values.Where(complaint => complaint.Statement.View >= view)]));
            _doublings = Math.Min(_doublings + 1, MaxDoublings);
            ResetTimers();
            ReportLock();
        }
    }

    private void ResetTimers() => (_timed, _waitedTicks, _silentTicks, _viewTicks) = (pool.Oldest, 0, 0, 0);

    private void ReportLock()
    {
        QuorumCertificate? held = state.Lock;
        Statement locked = held?.Statement ?? default;
        var change = new BftMessage.ViewChange(new LockReport(state.Sign(locked.QuotedIn(StatementKind.ViewChange, state.View)), locked), held, state.Find(locked));

        // All can then show it to this member, should it forget.
        state.Send(new BftMessage.Votes([change.Report.Vote]));
        if (state.Leader == state.Self)
        {
            _changes[state.Self] = change;
        }
        else
        {
            state.Send(change, state.Leader);
        }
    }
}
