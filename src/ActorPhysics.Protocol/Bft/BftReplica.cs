using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Bft;

/// <summary>
/// One member of a Byzantine group: PBFT with one block in flight (docs/design/byzantine.md). Pass it inputs, call <see cref="Flush"/>, and run
/// <see cref="BftMemberState.Effects"/>. No message makes it throw.
/// </summary>
internal sealed class BftReplica
{
    private const int RetransmitTicks = 3;

    private readonly ViewChanger _views;
    private readonly BftAdmission _admission;
    private ulong _ticks;
    private BftVote? _preparedAtLastTick;

    public BftReplica(BftMemberState state)
    {
        State = state;
        state.Open();
        state.OnKeyChanged = OnKeyChanged;
        _admission = new BftAdmission(state);
        Pool = new RequestPool(state.Group, state.Options);
        _views = new ViewChanger(state, Pool);
        Agreement = new Agreement(state, Pool, _views);
        Checkpoints = new CheckpointVotes(state);
        CatchUp = new CatchUp(state, Agreement);
    }

    public BftMemberState State { get; }

    public RequestPool Pool { get; }

    public Agreement Agreement { get; }

    public CheckpointVotes Checkpoints { get; }

    public CatchUp CatchUp { get; }

    public RequestAdmission Submit(SignedRequest request, LogTime now) => Pool.Add(request, now, forwarder: default, isLeader: false);

    /// <param name="from">The link's other end. Only fairness depends on it.</param>
    public void Receive(NodeId from, BftMessage message, LogTime now)
    {
        if (CatchUp.Peers.GetValueOrDefault(from) is not { Abstains: true })
        {
            _views.Heard(from);
        }

        _admission.Inspect(from, message);
        switch (message)
        {
            case BftMessage.Request request:
                Pool.Add(request.Signed, now, from, isLeader: State.Leader == State.Self);
                break;
            case BftMessage.Proposal proposal:
                Agreement.OnProposal(proposal);
                break;
            case BftMessage.Votes { Items.Length: <= BftMessage.Votes.MaxItems } votes:
                Array.ForEach(votes.Items, OnVote);
                break;
            case BftMessage.ViewChange change:
                _views.OnViewChange(change);
                break;
            case BftMessage.NewView start:
                _views.OnNewView(start);
                break;
            case BftMessage.Status status:
                CatchUp.OnStatus(from, status);
                _admission.OnStatus(from, status);
                if (status.Stable is { } stable)
                {
                    Checkpoints.OnStable(stable);
                }

                break;
            case BftMessage.Fetch fetch:
                CatchUp.OnFetch(from, fetch.After);
                break;
            case BftMessage.Blocks blocks:
                CatchUp.OnBlocks(blocks.Items);
                break;
            case BftMessage.Introduction introduction when CatchUp.MayAnswer(from):
                _admission.OnIntroduction(from, introduction);
                break;
            case BftMessage.Testimony testimony:
                _admission.OnTestimony(testimony);
                break;
            default:
                break;
        }
    }

    public void Tick(LogTime now)
    {
        Pool.Tick(now);
        CatchUp.Tick();
        _admission.Tick();
        if (!State.MayVote)
        {
            return;
        }

        if (CatchUp.HasHeardQuorum)
        {
            _views.Tick();
        }

        if (++_ticks % RetransmitTicks == 0)
        {
            _views.Retransmit();
            Checkpoints.Retransmit();
            if (ReferenceEquals(State.Prepared, _preparedAtLastTick))
            {
                Agreement.Retransmit();
            }
        }

        _preparedAtLastTick = State.Prepared;
    }

    /// <param name="checkpoint">Null if the download failed.</param>
    /// <returns>Whether the state will be installed.</returns>
    public bool Downloaded(StableCheckpoint? checkpoint)
    {
        CatchUp.IsDownloading = false;
        if (checkpoint is null || checkpoint.State.Index <= State.Committed)
        {
            return false;
        }

        State.Effects.Enqueue(new BftEffect.Install());
        Checkpoints.Stabilize(checkpoint);
        Agreement.DropOldSlots();

        // The skipped blocks probably held these requests. Clients repeat the others.
        Pool.Clear();
        return true;
    }

    /// <summary>Acts on the inputs so far. Requests that arrived together share a block.</summary>
    public void Flush(LogTime now)
    {
        if (_admission.TryAdmit())
        {
            Agreement.Retransmit();
        }

        _views.TryStartView();
        Agreement.Advance(now, mayPropose: State.Leader == State.Self && CatchUp is { HasHeardQuorum: true, IsBehind: false });
    }

    private void OnKeyChanged(NodeId member)
    {
        Pool.OnKeyChanged(State.Group);
        Agreement.OnKeyChanged();
        Checkpoints.OnKeyChanged(member);
        _views.OnKeyChanged(member);
        _admission.OnKeyChanged(member);
    }

    private void OnVote(BftVote vote)
    {
        switch (vote.Statement.Kind)
        {
            case StatementKind.Prepare or StatementKind.Commit:
                Agreement.OnVote(vote);
                break;
            case StatementKind.Complaint:
                _views.OnComplaint(vote);
                break;
            case StatementKind.Checkpoint:
                Checkpoints.OnVote(vote);
                break;
            default:
                break;
        }
    }
}
