using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.Halting;

internal sealed class QuarantineMail(RequestToken request, QuarantineOrder order) : ReplicaMail
{
    public RequestToken Request { get; } = request;
    public QuarantineOrder Order { get; } = order;
}

/// <summary>
/// A replica's side of a quarantine or an acceptance. Every order is answered with a report; the leader also logs the orders that fit its log and ignores the others, so an
/// order may be repeated or delayed.
/// </summary>
internal sealed class QuarantineRequests(ReplicaId self, ReplicaEngine engine, ReplicaHost host)
{
    public void Answer(QuarantineMail mail)
    {
        engine.Dispatch();
        engine.Results?.OnToldOfAcceptance(mail.Order.AcceptedAt);
        if (engine.Role == LineRole.Leader && mail.Order.Step == QuarantineStep.Accept)
        {
            Accept(mail.Order.Replica);
        }
        else if (engine.Role == LineRole.Leader && ToLog(mail.Order) is { } order)
        {
            engine.Propose(CommandKind.Quarantine, order.Encode());
        }

        host.Replies.Served(mail.Request, QueryOutcome.Answered, ReportOn(mail.Order.Entry).Encode(), ConsistencyLevel.None, frontier: default, knownLagEntries: 0, proof: default);
    }

    private void Accept(ReplicaId replica)
    {
        // A repeated order is logged once.
        (LogIndex at, ReplicaId accepted) = engine.ScanQuarantines().LastAcceptance;
        if (engine.Halt is { Difference: not null } halt && engine.Configurations.Newest.MayLead(replica)
            && (at < halt.Entry || at <= engine.Boundaries.Committed) && (at != engine.Log.End || accepted != replica))
        {
            engine.Results!.LogAcceptance(replica);
        }
    }

    private QuarantineOrder? ToLog(QuarantineOrder order)
    {
        QuarantineIndex quarantines = engine.ScanQuarantines();
        if (quarantines.PendingFor(order.Entry) is not { } proposal)
        {
            bool isNew = order.Step == QuarantineStep.Propose && IsHaltedAt(order) && !quarantines.QuarantinedIn(order.Entry).Contains(order.Ordinal);
            return isNew ? order with { Proposal = default } : null;
        }

        if (order.Step is not (QuarantineStep.Confirm or QuarantineStep.Cancel) || order.Proposal != proposal.At || quarantines.DecisionOf(proposal) is not null)
        {
            return null;
        }

        // A member that joined after the proposal was not asked.
        bool confirms = order.Step == QuarantineStep.Confirm && IsHaltedAt(proposal.Order) && engine.Configurations.NewestFrom < proposal.At;
        return proposal.Order with { Step = confirms ? QuarantineStep.Confirm : QuarantineStep.Cancel, Proposal = proposal.At };
    }

    private QuarantineReport ReportOn(LogIndex entry)
    {
        QuarantineIndex quarantines = engine.ScanQuarantines();
        LoggedOrder? proposal = quarantines.PendingFor(entry);
        BoundariesView boundaries = engine.Boundaries;
        return new QuarantineReport(
            self,
            engine.Role == LineRole.Leader ? engine.Epoch : LeaderEpoch.None,
            [.. WithState(engine.Configurations.InForceAt(boundaries.Committed))],
            boundaries.Applied,
            boundaries.Appended,
            engine.Halt is { Difference: null } halt ? halt.Ordinal : null,
            NeverApplied: engine.Stepper.NeverAppliedNext && !HasMemberLeftSince(boundaries.Applied),
            proposal?.At ?? LogIndex.Zero,
            HoldsProposal: proposal is not null && IsHaltedAt(proposal.Order) && proposal.At <= LogIndex.Min(boundaries.Durable, boundaries.Committed),
            [.. quarantines.QuarantinedIn(entry)])
        {
            DiffersAt = engine.Halt?.Difference?.Entry ?? LogIndex.Zero,
            SplitsTransaction = engine.Halt?.Difference is { SplitsTransaction: true },
            Accepted = quarantines.LastAcceptance.At <= boundaries.Committed ? quarantines.LastAcceptance : default,
            IsLearner = engine.Configurations.Newest.Find(self) is { Role: MemberRole.Learner },
        };
    }

    private bool IsHaltedAt(QuarantineOrder order) => engine.Halt is { Difference: null } halt && halt.Entry == order.Entry && halt.Ordinal == order.Ordinal;

    private bool HasMemberLeftSince(LogIndex index)
    {
        ConfigurationTrail trail = engine.Configurations;
        IEnumerable<GroupConfiguration> since = trail.Placed.Where(placed => placed.From > index).Select(placed => placed.Configuration).Append(trail.InForceAt(index));
        return since.SelectMany(WithState).Except(WithState(trail.Newest)).Any();
    }

    private static IEnumerable<(ReplicaId Replica, NodeId Node)> WithState(GroupConfiguration configuration) =>
        configuration.Members.Where(member => member.Role != MemberRole.Witness).Select(member => (member.Replica, member.Node));
}
