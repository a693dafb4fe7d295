using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Recovery;

/// <summary>
/// Has a group accept other results than its log records, for both hosts. Replicas that replayed from different snapshots hold different states, so one is
/// chosen: the one that followed the log furthest. See docs/design/deployments.md.
/// </summary>
internal sealed class AcceptanceRun(ReplicaSurvey survey, GroupId group, LogIndex entry, bool force, TimeProvider clock)
{
    private bool _mayBeLogged;

    // Of the first round in which a leader answered. Any later acceptance answers this run.
    private LogIndex? _logEnd;

    /// <param name="IsFinal">Waiting does not remove it.</param>
    private sealed record Obstacle(string Reason, bool IsFinal = false);

    /// <summary>Any replica may be the first to report it, so the chosen one may still be halted where it was.</summary>
    private (LogIndex At, ReplicaId Replica) LastAcceptance => survey.Reports.Values.Select(report => report.Accepted).DefaultIfEmpty().MaxBy(accepted => accepted.At);

    /// <returns>The node whose state the group goes on with.</returns>
    public async Task<NodeId> RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(clock, timeout);
        while (true)
        {
            LogIndex announced = survey.AcceptedAt;
            await survey.RepeatAsync(cancellation).ConfigureAwait(false);
            if (FindAccepted() is not { } accepted)
            {
                await AdvanceAsync(deadline.IsPast, cancellation).ConfigureAwait(false);
            }
            else if (survey.Reports[accepted] is { DiffersAt.Value: > 0 } chosen && (chosen.SplitsTransaction || chosen.DiffersAt > LastAcceptance.At))
            {
                throw new RequestRefusedException(ResponseOutcome.Refused, $"The acceptance is logged, but group {group.Value} has halted again: " + (chosen.SplitsTransaction
                    ? SplitReason(chosen)
                    : $"a transaction that was prepared earlier commits with other results in entry {chosen.DiffersAt.Value}. Accept that entry too, or roll the build back."));
            }
            else if (deadline.IsPast || (announced == survey.AcceptedAt && survey.Reports.Values.All(report => report.DiffersAt == LogIndex.Zero)))
            {
                return accepted;
            }

            await Task.Delay(ReplicaSurvey.PollInterval, clock, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>The node that this run has had accepted; or that of an earlier run, if it has gone on since.</summary>
    private NodeId? FindAccepted()
    {
        (LogIndex at, ReplicaId replica) = LastAcceptance;
        (NodeId node, QuarantineReport? own) = survey.Reports.FirstOrDefault(pair => pair.Value.Replica == replica);
        return own is not null && at >= entry && (at > _logEnd || (own.DiffersAt == LogIndex.Zero && own.Applied >= at)) ? node : null;
    }

    private async Task AdvanceAsync(bool isLate, CancellationToken cancellation)
    {
        (NodeId node, QuarantineReport? leader) = survey.Reports.OrderByDescending(pair => pair.Value.LeadsEpoch).FirstOrDefault();
        Obstacle? obstacle = FindObstacle(leader) ?? (isLate ? new Obstacle("the time ran out.") : null);
        if (obstacle is null)
        {
            (_mayBeLogged, _logEnd) = (true, _logEnd ?? leader!.LogEnd);
            await survey.AskAsync(node, new QuarantineOrder(QuarantineStep.Accept, entry) { Replica = Choose(leader!)!.Replica }, cancellation).ConfigureAwait(false);
        }
        else if (_mayBeLogged && isLate)
        {
            throw new OutcomeUnknownException(UnknownCause.Deadline, $"Run the acceptance again: {obstacle.Reason}", CancellationToken.None);
        }
        else if (isLate || (obstacle.IsFinal && !_mayBeLogged))
        {
            throw new RequestRefusedException(
                obstacle.IsFinal ? ResponseOutcome.Refused : ResponseOutcome.Unavailable,
                $"Other results of entry {entry.Value} of group {group.Value} cannot be accepted: {obstacle.Reason}".TrimEnd());
        }
    }

    private static string SplitReason(QuarantineReport report) =>
        $"in entry {report.DiffersAt.Value} this build would let a transaction take effect in only some of its groups. Roll the build back.";

    private QuarantineReport? Choose(QuarantineReport leader) =>
        Voters(leader).Select(voter => voter.Report).OfType<QuarantineReport>().OrderBy(report => report.Replica).MaxBy(report => report.DiffersAt);

    /// <summary>A member that does not answer, or is being replaced, has no report.</summary>
    private IEnumerable<(NodeId Node, QuarantineReport? Report)> Voters(QuarantineReport leader) => leader.Members
        .Select(member => (member.Node, Report: survey.Reports.GetValueOrDefault(member.Node) is { } report && report.Replica == member.Replica ? report : null))
        .Where(voter => voter.Report is not { IsLearner: true });

    private Obstacle? FindObstacle(QuarantineReport? leader)
    {
        if (leader is null)
        {
            return new Obstacle($"no replica answers. {string.Join(' ', survey.Troubles.Values.Distinct())}");
        }

        if (leader.LeadsEpoch == LeaderEpoch.None)
        {
            return new Obstacle("the group has no leader.");
        }

        Obstacle? obstacle = Voters(leader).Select(voter => ObstacleAt(voter.Node, voter.Report, leader)).OfType<Obstacle>().MaxBy(found => found.IsFinal);
        obstacle ??= Choose(leader) is { SplitsTransaction: true } splitting ? new Obstacle(SplitReason(splitting), IsFinal: true) : null;
        ulong[] differing = [.. survey.Reports.Values.Select(report => report.DiffersAt.Value).Where(at => at != 0).Distinct().Order()];
        return obstacle ?? (differing.Contains(entry.Value) ? null : new Obstacle($"the replicas differ in entry {string.Join(" and ", differing)}.", IsFinal: true));
    }

    private Obstacle? ObstacleAt(NodeId node, QuarantineReport? report, QuarantineReport leader)
    {
        string name = $"the replica on node {node.Value}";
        return report switch
        {
            null when force => null,
            null => new Obstacle($"{name} does not answer, and may hold the state that agrees with the log. Start it, or go on without it (--force, force)."),
            _ when report.DiffersAt != LogIndex.Zero => null,
            { HaltedOrdinal: not null } when force => null,
            { HaltedOrdinal: not null } => new Obstacle(
                $"{name} is halted at a command of entry {report.Applied.Next.Value}, and may hold the state that agrees with the log. Mend that, or go on without it (--force, force).",
                IsFinal: true),
            _ => new Obstacle($"{name} agrees with the log so far, and a replica that differs takes the state from it.", IsFinal: report.Applied >= leader.LogEnd),
        };
    }
}
