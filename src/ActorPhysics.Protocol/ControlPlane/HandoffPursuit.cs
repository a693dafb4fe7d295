using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Carries the decided handoffs out, stage by stage; each stage is recorded before what belongs to the next is ordered.</summary>
internal sealed class HandoffPursuit(ControlDesk desk)
{
    private readonly SortedDictionary<HandoffId, MonotonicTime> _since = [];

    public void Pursue(Handoff handoff)
    {
        if (!_since.TryGetValue(handoff.Id, out MonotonicTime since))
        {
            _since.Add(handoff.Id, since = desk.Now);
        }

        switch (handoff.Stage)
        {
            case HandoffStage.Founding when desk.Now - since > desk.Policy.GiveUpAfter:
                desk.Propose(new CancelHandoff(handoff.Id), handoff.Id.Value);
                break;
            case HandoffStage.Founding when IsKnownNotToDivide(handoff.Giver) || IsKnownNotToDivide(handoff.Taker):
                desk.Propose(new CancelHandoff(handoff.Id), handoff.Id.Value);
                break;
            case HandoffStage.Founding when handoff.IsMerge && !IsTakerDurable(handoff):
                // Waiting would only keep an operator from moving the taker's replicas.
                desk.Propose(new CancelHandoff(handoff.Id), handoff.Id.Value);
                break;
            case HandoffStage.Founding when handoff.IsMerge && desk.SightOf(handoff.Giver) is not null && desk.SightOf(handoff.Taker) is not null:
                desk.Propose(new NoteServing(handoff.Taker), handoff.Taker.Value);
                break;
            case HandoffStage.Founding:
                // The taker is founded like any group; when it serves the stage is over.
                break;
            case HandoffStage.Freezing when AwaitsCopies(handoff):
                // The giver goes on serving the keys until the taker can accept them.
                break;
            case HandoffStage.Freezing:
                if (CopyAhead(handoff))
                {
                    Freeze(handoff);
                }

                break;
            case HandoffStage.Carrying:
                Carry(handoff);
                break;
            default:
                Release(handoff);
                break;
        }
    }

    /// <summary>Whether the handoff stands still because the taker could lose the keys.</summary>
    public bool AwaitsCopies(Handoff handoff) => handoff.Stage is HandoffStage.Freezing or HandoffStage.Releasing
        && (!IsTakerDurable(handoff) || AwaitsFirstCommit(desk.State.Groups[handoff.Taker]) || AwaitsGrowth(handoff));

    public void Forget(HandoffId handoff) => _since.Remove(handoff);

    public void Clear() => _since.Clear();

    private bool IsKnownNotToDivide(GroupId group) => desk.SightOf(group)?.Report.Keys is { Divides: false };

    private bool IsTakerDurable(Handoff handoff) => desk.State.HasPromisedCopies(desk.State.Groups[handoff.Taker]);

    /// <summary>Only the planner adds replicas, and keys that the giver has handed out already must not wait.</summary>
    private bool AwaitsGrowth(Handoff handoff) => desk.Policy.Plans && desk.State.MustGrowBeforeTaking(desk.State.Groups[handoff.Taker])
        && desk.SightOf(handoff.Giver)?.Report.Keys?.Outgoing != handoff.Id;

    /// <summary>A first primary waits long for a silent founder, and commits nothing until the floor is set.</summary>
    private bool AwaitsFirstCommit(GroupRecord group) =>
        group.Configuration.Quorums.IsAssigned && desk.State.AssignmentOf(group.Group, group.Configuration.Incarnation).Floor == default;

    /// <summary>Has the rows copied while the giver still serves them. Returns whether there is nothing to wait for before the freeze.</summary>
    private bool CopyAhead(Handoff handoff)
    {
        if (desk.SightOf(handoff.Giver) is not { Report.Keys: { CopiesAhead: true } keys } giver || keys.Version >= handoff.Version)
        {
            return true;
        }

        return desk.Order(giver.Leader, new OfferOrder(HandOutOrderOf(handoff, giver), desk.Policy.CopyStepRows))
            && desk.SightOf(handoff.Taker) is { } taker
            && desk.Order(taker.Leader, new CopyOrder(FetchOrderOf(handoff), giver.Report.Configuration.Epoch));
    }

    private HandOutOrder HandOutOrderOf(Handoff handoff, GroupSight giver) =>
        new(handoff, giver.Report.Configuration.Epoch, desk.State.Groups[handoff.Taker].Charter.Incarnation);

    private FetchOrder FetchOrderOf(Handoff handoff) => new(handoff, desk.State.Groups[handoff.Giver].Charter.Incarnation, SourcesOf(handoff.Giver));

    /// <summary>Has the giver hand out, and notes what proves that it did.</summary>
    private void Freeze(Handoff handoff)
    {
        if (desk.SightOf(handoff.Giver) is not { } giver)
        {
            return;
        }

        HandOutOrder order = HandOutOrderOf(handoff, giver);
        if (desk.Order(giver.Leader, order) && desk.Orders.Look(giver.Leader, order).Last?.Freeze is { } freeze)
        {
            desk.Propose(new NoteFrozen(handoff.Id, freeze), handoff.Id.Value, freeze.At.ConfigEpoch.Value);
        }
    }

    private void Carry(Handoff handoff)
    {
        if (desk.SightOf(handoff.Taker) is not { } taker)
        {
            return;
        }

        bool mustGiveAgain = HasForgotten(handoff);
        bool owns = Owns(taker.Report.Keys, handoff) || (!mustGiveAgain && Fetch(handoff, taker));
        if (owns)
        {
            desk.Propose(new PublishHandoff(handoff.Id), handoff.Id.Value);
        }
        else if (mustGiveAgain)
        {
            Freeze(handoff);
        }
    }

    private bool Fetch(Handoff handoff, GroupSight taker) => desk.Order(taker.Leader, FetchOrderOf(handoff));

    /// <summary>Whether the giver began anew from a survivor that lacks the entry by which it handed out: it takes the keys for its own again.</summary>
    private bool HasForgotten(Handoff handoff) =>
        desk.State.Groups[handoff.Giver] is { BeganAnew: true } giver && handoff.Freeze?.At.ConfigEpoch < giver.Configuration.Epoch
        && desk.SightOf(handoff.Giver)?.Report.Keys?.Range?.Intersect(handoff.Range) is not null;

    /// <summary>
    /// The giver drops the keys once the taker has them with all promised copies. Either may have begun anew from a survivor that knows less: a taker that lacks the keys fetches them once
    /// more, as long as there is a parcel, and a giver that took them for its own again hands them out once more.
    /// </summary>
    private void Release(Handoff handoff)
    {
        if (desk.SightOf(handoff.Giver) is not { } giver)
        {
            return;
        }

        if (HasForgotten(handoff))
        {
            Freeze(handoff);
            return;
        }

        bool mayHaveParcel = giver.Report.Keys is { } keys && (keys.Outgoing == handoff.Id || keys.Version < handoff.Version);
        bool mayLack = desk.State.Groups[handoff.Taker].BeganAnew && mayHaveParcel;
        bool isTaken = !mayLack || (desk.SightOf(handoff.Taker) is { } taker && (Owns(taker.Report.Keys, handoff) || Fetch(handoff, taker)));
        if (isTaken && IsTakerDurable(handoff) && desk.Order(giver.Leader, new ReleaseOrder(handoff.Giver, handoff.Id)))
        {
            desk.Propose(new FinishHandoff(handoff.Id), handoff.Id.Value);
        }
    }

    private static bool Owns(KeysReport? keys, Handoff handoff) =>
        keys is { Range: { } range } && keys.Version >= handoff.Version && range.Intersect(handoff.Range) == handoff.Range;

    /// <summary>Where the parcel is: on every node of the giver that has applied the entry; first at the leader's, which certainly has.</summary>
    private ImmutableArray<NodeId> SourcesOf(GroupId giver)
    {
        NodeId leader = desk.SightOf(giver)?.Leader ?? default;
        IEnumerable<NodeId> members = desk.State.Groups[giver].Configuration.Members.Select(member => member.Node);
        return leader == default ? [.. members] : [leader, .. members.Where(node => node != leader)];
    }
}
