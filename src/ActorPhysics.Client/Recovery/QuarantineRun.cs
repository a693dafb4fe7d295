using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Recovery;

/// <summary>
/// Coordinates one quarantine, for both hosts: each round surveys the replicas and asks the leader to log the next step. All progress is in the log, so
/// another run can finish what this one began. See docs/design/bad-commands.md.
/// </summary>
internal sealed class QuarantineRun(ReplicaSurvey survey, GroupId group, LogIndex entry, bool acceptLoss, TimeProvider clock)
{
    /// <summary>The command that this run is about. A second failing command of the entry needs a run of its own.</summary>
    private EntryOrdinal? _ordinal;
    private bool _mayBeLogged;

    /// <param name="IsFinal">Waiting does not remove it.</param>
    private sealed record Obstacle(string Reason, bool IsFinal = false);

    public async Task<EntryOrdinal> RunAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(clock, timeout);
        while (true)
        {
            await survey.RepeatAsync(cancellation).ConfigureAwait(false);
            if (FindQuarantined() is not { } done)
            {
                await AdvanceAsync(deadline.IsPast, cancellation).ConfigureAwait(false);
            }
            else if (deadline.IsPast || survey.Reports.Values.All(report => report.HaltedIn(entry) != done))
            {
                return done;
            }

            await Task.Delay(ReplicaSurvey.PollInterval, clock, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>This run's command once its quarantine is committed; if no replica needs one any more, the command of an earlier run.</summary>
    private EntryOrdinal? FindQuarantined()
    {
        EntryOrdinal?[] quarantined = [.. survey.Reports.Values.SelectMany(report => report.Quarantined).Cast<EntryOrdinal?>()];
        _ordinal ??= survey.Reports.Values.Select(report => report.HaltedIn(entry)).FirstOrDefault(halted => halted is not null && !quarantined.Contains(halted));
        return _ordinal is null ? quarantined.LastOrDefault() : quarantined.Contains(_ordinal) ? _ordinal : null;
    }

    private async Task AdvanceAsync(bool isLate, CancellationToken cancellation)
    {
        // Without a leader, any replica can still say who is missing.
        (NodeId node, QuarantineReport? leader) = survey.Reports.OrderByDescending(pair => pair.Value.LeadsEpoch).FirstOrDefault();
        bool leads = leader is not null && leader.LeadsEpoch != LeaderEpoch.None;
        bool isPending = leader is not null && leader.Proposal != LogIndex.Zero;
        _mayBeLogged |= isPending;
        Obstacle? obstacle = FindObstacle(leader, leads);
        if (obstacle is { IsFinal: true } && !isPending && (leads || survey.Reports.Values.All(report => report.Proposal == LogIndex.Zero)))
        {
            throw Refusal(obstacle);
        }

        // A pending proposal keeps even fixed code from applying the entry, so it is not left behind.
        QuarantineStep? step = obstacle is null ? (isPending ? QuarantineStep.Confirm : isLate ? null : QuarantineStep.Propose)
            : isPending && (obstacle.IsFinal || isLate) ? QuarantineStep.Cancel
            : null;
        if (leads && step is { } next)
        {
            _mayBeLogged = true;
            await survey.AskAsync(node, new QuarantineOrder(next, entry, _ordinal.GetValueOrDefault(), leader!.Proposal), cancellation).ConfigureAwait(false);
        }

        if (isLate)
        {
            obstacle ??= new Obstacle("the time ran out.");
            throw _mayBeLogged ? new OutcomeUnknownException(UnknownCause.Deadline, $"Run the quarantine again: {obstacle.Reason}", CancellationToken.None) : Refusal(obstacle);
        }
    }

    private Obstacle? FindObstacle(QuarantineReport? leader, bool leads)
    {
        if (leader is null)
        {
            return new Obstacle($"no replica answers. {string.Join(' ', survey.Troubles.Values.Distinct())}");
        }

        if (leads && (entry == LogIndex.Zero || entry > leader.LogEnd))
        {
            return new Obstacle("the log has no such entry.", IsFinal: true);
        }

        Obstacle? obstacle = leader.Members.Select(member => ObstacleAt(member.Replica, member.Node, leader.Proposal)).OfType<Obstacle>().MaxBy(found => found.IsFinal);
        return obstacle ?? (leads ? null : new Obstacle("the group has no leader."));
    }

    private Obstacle? ObstacleAt(ReplicaId replica, NodeId node, LogIndex proposal)
    {
        string name = $"the replica on node {node.Value}";
        if (!survey.Reports.TryGetValue(node, out QuarantineReport? report))
        {
            return new Obstacle($"{name} does not answer, and may have applied the entry. Start the node, with an empty disk if its own is lost, or deploy fixed code. {survey.Troubles.GetValueOrDefault(node)}");
        }

        if (report.Replica != replica)
        {
            return new Obstacle($"{name} is being replaced, which needs a quorum of the other members.");
        }

        if (report.Applied >= entry)
        {
            return new Obstacle($"{name} has applied the entry. Restart halted replicas with code that handles it.", IsFinal: true);
        }

        if (report.DiffersAt != LogIndex.Zero)
        {
            return new Obstacle($"{name} failed on no command: it differs from the log in entry {report.DiffersAt.Value}.", IsFinal: true);
        }

        if (report.HaltedIn(entry) is not { } halted || halted != _ordinal)
        {
            return new Obstacle(report.HaltedOrdinal is { } other
                ? $"{name} is halted at another command: #{other.Value} of entry {report.Applied.Next.Value}."
                : $"{name} has not reached the entry.");
        }

        if (!report.NeverApplied && !acceptLoss)
        {
            return new Obstacle(
                $"{name} cannot rule out that the entry was applied and acknowledged before a restart, or by a former member. "
                + "Deploy code that handles it, or accept its loss (--accept-loss, acceptLoss).",
                IsFinal: true);
        }

        return proposal == LogIndex.Zero || (report.Proposal == proposal && report.HoldsProposal) ? null : new Obstacle($"{name} has not stored the proposal yet.");
    }

    private RequestRefusedException Refusal(Obstacle obstacle) => new(
        obstacle.IsFinal ? ResponseOutcome.Refused : ResponseOutcome.Unavailable, $"Entry {entry.Value} of group {group.Value} cannot be quarantined: {obstacle.Reason}".TrimEnd());
}
