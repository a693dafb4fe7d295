using System.Collections.Concurrent;
using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Recovery;

/// <summary>Sends an encoded quarantine order to one node and returns its encoded report.</summary>
/// <exception cref="RequestException">The node gave no report.</exception>
internal delegate Task<ReadOnlyMemory<byte>> QuarantineSender(NodeId node, byte[] order, TimeSpan timeout, CancellationToken cancellation);

/// <summary>
/// Coordinates one quarantine, for both hosts: each round surveys the replicas and asks the leader to log the next step. All progress is in the log, so
/// another run can finish what this one began. See docs/design/bad-commands.md.
/// </summary>
internal sealed class QuarantineRun(QuarantineSender send, GroupId group, LogIndex entry, bool acceptLoss, TimeProvider clock)
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<NodeId, string> _troubles = new();
    private readonly Dictionary<NodeId, QuarantineReport> _reports = [];

    /// <summary>The command that this run is about. A second failing command of the entry needs a run of its own.</summary>
    private EntryOrdinal? _ordinal;
    private bool _mayBeLogged;

    /// <param name="IsFinal">Waiting does not remove it.</param>
    private sealed record Obstacle(string Reason, bool IsFinal = false);

    /// <param name="seeds">Nodes that may host the group; the other members are learned from them.</param>
    public async Task<EntryOrdinal> RunAsync(IEnumerable<NodeId> seeds, TimeSpan timeout, CancellationToken cancellation)
    {
        var deadline = new TimeLimit(clock, timeout);
        NodeId[] nodes = [.. seeds.Distinct()];
        while (true)
        {
            await SurveyAsync(nodes, cancellation).ConfigureAwait(false);
            nodes = _reports.Count == 0 ? nodes : [.. _reports.Values.SelectMany(report => report.Members).Select(member => member.Node).Union(_reports.Keys)];
            if (FindQuarantined() is not { } done)
            {
                await AdvanceAsync(deadline.IsPast, cancellation).ConfigureAwait(false);
            }
            else if (deadline.IsPast || _reports.Values.All(report => report.HaltedIn(entry) != done))
            {
                return done;
            }

            await Task.Delay(PollInterval, clock, cancellation).ConfigureAwait(false);
        }
    }

    private async Task SurveyAsync(NodeId[] nodes, CancellationToken cancellation)
    {
        var inspect = new QuarantineOrder(QuarantineStep.Inspect, entry);
        QuarantineReport?[] answers = await Task.WhenAll(nodes.Select(node => AskAsync(node, inspect, cancellation))).ConfigureAwait(false);
        _reports.Clear();
        foreach ((NodeId node, QuarantineReport? answer) in nodes.Zip(answers))
        {
            if (answer is not null)
            {
                _reports.Add(node, answer);
            }
        }
    }

    /// <summary>This run's command once its quarantine is committed; if no replica needs one any more, the command of an earlier run.</summary>
    private EntryOrdinal? FindQuarantined()
    {
        EntryOrdinal?[] quarantined = [.. _reports.Values.SelectMany(report => report.Quarantined).Cast<EntryOrdinal?>()];
        _ordinal ??= _reports.Values.Select(report => report.HaltedIn(entry)).FirstOrDefault(halted => halted is not null && !quarantined.Contains(halted));
        return _ordinal is null ? quarantined.LastOrDefault() : quarantined.Contains(_ordinal) ? _ordinal : null;
    }

    private async Task AdvanceAsync(bool isLate, CancellationToken cancellation)
    {
        // Without a leader, any replica can still say who is missing.
        (NodeId node, QuarantineReport? leader) = _reports.OrderByDescending(pair => pair.Value.LeadsEpoch).FirstOrDefault();
        bool leads = leader is not null && leader.LeadsEpoch != LeaderEpoch.None;
        bool isPending = leader is not null && leader.Proposal != LogIndex.Zero;
        _mayBeLogged |= isPending;
        Obstacle? obstacle = FindObstacle(leader, leads);
        if (obstacle is { IsFinal: true } && !isPending && (leads || _reports.Values.All(report => report.Proposal == LogIndex.Zero)))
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
            await AskAsync(node, new QuarantineOrder(next, entry, _ordinal.GetValueOrDefault(), leader!.Proposal), cancellation).ConfigureAwait(false);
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
            return new Obstacle($"no replica answers. {string.Join(' ', _troubles.Values.Distinct())}");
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
        if (!_reports.TryGetValue(node, out QuarantineReport? report))
        {
            return new Obstacle($"{name} does not answer, and may have applied the entry. Start the node, with an empty disk if its own is lost, or deploy fixed code. {_troubles.GetValueOrDefault(node)}");
        }

        if (report.Replica != replica)
        {
            return new Obstacle($"{name} is being replaced, which needs a quorum of the other members.");
        }

        if (report.Applied >= entry)
        {
            return new Obstacle($"{name} has applied the entry. Restart halted replicas with code that handles it.", IsFinal: true);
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

    private async Task<QuarantineReport?> AskAsync(NodeId node, QuarantineOrder order, CancellationToken cancellation)
    {
        try
        {
            return QuarantineReport.Decode((await send(node, order.Encode(), AnswerTimeout, cancellation).ConfigureAwait(false)).Span);
        }
        catch (Exception trouble) when (trouble is RequestException or DialException)
        {
            _troubles[node] = trouble.Message;
            return null;
        }
    }
}
