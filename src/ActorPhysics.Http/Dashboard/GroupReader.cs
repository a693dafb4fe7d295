using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.History;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard;

/// <summary>Asks the replicas of one group for its details. Each request must pass the viewer's roles, as if the viewer had sent it.</summary>
internal sealed class GroupReader(ClusterSource source, ClusterPoll poll, GroupId group, AccessPolicy? viewer)
{
    private const int MaxEffects = 10;

    private readonly PolledReplica[] _replicas = [.. poll.Replicas[group]];

    private GroupStatus Newest => _replicas[0].Group;

    /// <param name="index">The entry to describe; null for the last that the poll saw committed.</param>
    /// <param name="epoch">Chooses among the entries at that index; null prefers the committed one.</param>
    public async Task<GroupPanel> ReadAsync(ulong? index, ulong? epoch)
    {
        var at = new LogIndex(index ?? _replicas[0].Status.Committed.Value);
        Task<(OutboxPage? Page, string? Note)> outbox = ReadEffectsAsync();
        PeerAnswer[] answers = await Task.WhenAll(_replicas.Select(replica => AskAsync(replica, RequestKind.History, ReplicaHistory.EncodeQuery(at)))).ConfigureAwait(false);
        ReplicaHistory[] histories = [.. ReplicaHistory.Current([.. answers.Where(answer => answer.IsDone).Select(answer => ReplicaHistory.Decode(answer.Result.Span)).OfType<ReplicaHistory>()])];
        HistoryTree tree = ReplicaHistory.TreeOf(group, histories);
        IEnumerable<string> notes = tree.Contradictions
            .Select(found => $"Contradiction ({found.Invariant}) at {NameOf(found.Replica)}: {found.Detail}")
            .Union(answers.Zip(_replicas, NoteOn).OfType<string>());
        (OutboxPage? page, string? effectsNote) = await outbox.ConfigureAwait(false);
        EffectRow[] effects = page is null
            ? []
            : [.. page.Pending.Select(owed => RowOf(owed.Effect, givenUp: null)), .. page.Dead.Select(dead => RowOf(dead.Effect, dead.Reason))];
        EntryView? entry = histories is [] || at == LogIndex.Zero ? null : EntryOf(tree, histories, at, epoch);
        MemberRow[] members = [.. Members().OrderBy(member => member.Node, StringComparer.Ordinal)];
        QueueRow[] queues = page is null ? [] : [.. page.Queues.Select(queue => RowOf(queue, [page]))];
        return new GroupPanel(Newest.Ownership?.ToString(), members, [.. LinesOf(tree)], [.. notes], entry, queues, effects, effectsNote);
    }

    private Task<PeerAnswer> AskAsync(PolledReplica replica, RequestKind kind, byte[] operation) =>
        viewer?.Check(new ClientRequest { Group = group, Kind = kind, Operation = operation }, Newest.Name) is { } denial
            ? Task.FromResult(PeerAnswer.Failed(ResponseOutcome.NotAuthorized, denial))
            : source.AskAsync(replica.Answer.Node, group, kind, operation);

    private static string? NoteOn(PeerAnswer answer, PolledReplica replica) => answer.Outcome switch
    {
        ResponseOutcome.Ok => null,
        ResponseOutcome.NotAuthorized => $"Not shown: {answer.Detail}",
        _ => $"{replica.Answer.Name} is left out: {answer.Detail}",
    };

    private IEnumerable<MemberRow> Members()
    {
        foreach ((PolledNode answer, GroupStatus status, ReplicaStatus replica) in _replicas)
        {
            string trouble = status.Incarnation == Newest.Incarnation ? replica.StoppedBecause : "superseded by a forced recovery";
            yield return new MemberRow(
                answer.Name,
                replica.Replica.ToString(),
                replica.Role.ToString().ToLowerInvariant(),
                trouble.Length > 0 ? trouble : null,
                [replica.TrimmedThrough.Value, replica.StableRead.Value, replica.Applied.Value, replica.Committed.Value, replica.Durable.Value, replica.Appended.Value]);
        }

        foreach (Member silent in (Newest.Configuration?.Members ?? []).ExceptBy(_replicas.Select(replica => replica.Status.Replica), member => member.Replica))
        {
            string role = silent.Role.ToString().ToLowerInvariant();
            yield return new MemberRow(
                silent.Node.ToString(), silent.Replica.ToString(), role, "no answer", Boundaries: null);
        }
    }

    private IEnumerable<LineView> LinesOf(HistoryTree tree)
    {
        if (tree.Trunk.Frontier != default)
        {
            yield return new LineView(NameOf(HistoryFate.Trunk), Fork: null, ViewOf(tree.Trunk.Runs), tree.Trunk.Frontier.Index.Value, []);
        }

        foreach (Branch branch in tree.Branches)
        {
            yield return new LineView(NameOf(branch.Fate), branch.Fork is { } fork ? ViewOf(fork) : null, ViewOf(branch.Runs), branch.Tip.Index.Value, [.. branch.Holders.Select(NameOf)]);
        }
    }

    private EntryView EntryOf(HistoryTree tree, ReplicaHistory[] histories, LogIndex index, ulong? epoch)
    {
        LogPosition position = tree.EntriesAt(index).OrderBy(entry => tree.Fate(entry) == HistoryFate.Trunk).LastOrDefault(entry => epoch is null || entry.Epoch.Value == epoch);
        if (position == default)
        {
            return new EntryView(index.Value, epoch, index < tree.Trunk.KnownFrom ? "trimmed" : "absent", Coordinate: null, Content: null, [], Certificate: null);
        }

        // A certificate covers its frontier and every earlier entry of the same branch.
        CommitEvidence? commit = tree.Fate(position) != HistoryFate.Trunk ? null : histories
            .Select(history => history.ProveCommit()?.Evidence)
            .FirstOrDefault(evidence => evidence is not null && evidence.Frontier.Index >= index && tree.Trunk.Contains(evidence.Frontier) == true);
        (Coordinate Coordinate, string Content)? held = histories.Select(history => history.Entry).FirstOrDefault(entry => entry?.Coordinate.Position == position);
        return new EntryView(
            index.Value, position.Epoch.Value, NameOf(tree.Fate(position)), held?.Coordinate.ToString(), held?.Content, [.. tree.HoldersOf(position).Select(NameOf)],
            commit is null ? null : ViewOf(commit));
    }

    private async Task<(OutboxPage? Page, string? Note)> ReadEffectsAsync()
    {
        if (Newest is { Activity: { EffectsOwed: 0, DeadLetters: 0 }, BacklogNotices.IsEmpty: true })
        {
            return (null, null);
        }

        PeerAnswer answer = await AskAsync(_replicas[0], RequestKind.ReadOutbox, OutboxCodec.EncodeQuery(MaxEffects)).ConfigureAwait(false);
        return answer.IsDone && OutboxPage.TryDecode(answer.Result.Span, out OutboxPage? page) ? (page, null) : (null, $"Not shown: {answer.Detail}");
    }

    /// <param name="pages">Those of the groups that the queue's figures cover.</param>
    public static QueueRow RowOf(QueueStatus queue, OutboxPage[] pages)
    {
        var now = new LogTime((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        long? ageSeconds = queue.Oldest is { } oldest ? (long)now.MillisecondsSince(oldest) / 1000 : null;
        bool awaitsRelease = Array.Exists(pages, page => page.AwaitsRelease(queue.Name));
        return new QueueRow(queue.Name, queue.Pending, queue.Dead, ageSeconds, queue.IsPaused, awaitsRelease);
    }

    private static EffectRow RowOf(OutboundEffect effect, string? givenUp) => new(effect.Id.ToString(), effect.Destination, effect.OrderingKey, effect.EmittedAt.UnixMilliseconds, givenUp);

    private CertificateView ViewOf(CommitEvidence commit) => new(
        ViewOf(commit.Frontier), commit.ConfigEpoch.Value, NameOf(commit.Leader), commit.Meaning == AcknowledgementMeaning.Durable,
        [.. commit.Acknowledgements.Select(acknowledgement => new AcknowledgementRow(NameOf(acknowledgement.Replica), acknowledgement.Held.Value))]);

    private static PositionView ViewOf(LogPosition position) => new(position.Epoch.Value, position.Index.Value);

    private static PositionView[] ViewOf(EpochRuns runs) => [.. runs.Runs.Select(run => new PositionView(run.Epoch.Value, run.First.Value))];

    private string NameOf(ReplicaId replica) =>
        Newest.Configuration?.Find(replica) is { } member ? member.Node.ToString() : replica.ToString();

    private static string NameOf(HistoryFate fate) => fate switch
    {
        HistoryFate.Trunk => "committed",
        HistoryFate.Wet => "uncommitted",
        HistoryFate.Pruned => "pruned",
        _ => "unknown",
    };
}
