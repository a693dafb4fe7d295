using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Http.Dashboard.Application;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using WaitingPage = ActorPhysics.Wire.Protos.Entities.WaitingPage;

namespace ActorPhysics.Http.Dashboard;

/// <summary>Asks all nodes for their status when a viewer wants it. Viewers share polls, so their number does not load the cluster.</summary>
internal sealed class ClusterPoller(ClusterSource source, TimeProvider time)
{
    private const int GroupsPerPage = 250;

    private static readonly byte[] InspectCausal = new CausalRequest { Inspect = new Inspect() }.ToByteArray();
    private static readonly TimeSpan FreshFor = TimeSpan.FromSeconds(1);

    // After a longer gap, nothing is known about the time between two polls.
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(15);

    private readonly long _origin = time.GetTimestamp();
    private readonly Lock _gate = new();
    private Task<ClusterPoll>? _running;
    private ClusterPoll? _last;

    private TimeSpan Now => time.GetElapsedTime(_origin);

    public Task<ClusterPoll> LatestAsync()
    {
        lock (_gate)
        {
            if (_running is null || (_running.IsCompleted && (_last is null || Now - _last.Ended >= FreshFor)))
            {
                _running = Task.Run(PollAsync);
            }

            return _running;
        }
    }

    private async Task<ClusterPoll> PollAsync()
    {
        TimeSpan started = Now;
        PolledNode[] known = NodesNamedIn(_last?.Nodes ?? []).Any() ? _last!.Nodes
            : await AskAsync(await source.SeedsAsync().ConfigureAwait(false)).ConfigureAwait(false);
        PolledNode[] answers = NodesNamedIn(known).Any() ? await AskAsync(NodesNamedIn(known)).ConfigureAwait(false) : known;
        List<GroupRecord> expected = Array.TrueForAll(answers, answer => answer.Status is not null) ? [] : await ExpectedGroupsAsync(answers).ConfigureAwait(false);
        var poll = new ClusterPoll(answers, expected, started, Now, started - _last?.Ended < MaxGap ? _last : null);
        poll.Shards = poll.HasEntities ? await EntityShards.FindAsync(source, poll).ConfigureAwait(false) : null;
        poll.Entities = poll.HasEntities ? await CountEntitiesAsync(poll.Shards).ConfigureAwait(false) : [];
        poll.Rewinds = await CountRewindsAsync(poll).ConfigureAwait(false);
        return _last = poll;
    }

    /// <summary>Reads no items. It asks only leaders that warn of their queues, as those that hold work do.</summary>
    private async Task<RewindsRow?> CountRewindsAsync(ClusterPoll poll)
    {
        byte[] query = OutboxCodec.EncodeQuery(most: 0);
        PeerAnswer[] answers = await Task.WhenAll(poll.Replicas.Select(replicas => replicas.First())
            .Where(best => !best.Group.BacklogNotices.IsEmpty)
            .Select(best => source.AskAsync(best.Answer.Node, best.Group.Group, RequestKind.ReadOutbox, query)))
            .ConfigureAwait(false);
        WaitingPage[] pages = [.. answers.Select(WaitingIn).OfType<WaitingPage>()];
        int open = pages.SelectMany(page => page.Rewinds).DistinctBy(rewind => rewind.Id).Count();
        long frozen = pages.Sum(page => page.Frozen);
        return open > 0 || frozen > 0 ? new RewindsRow(open, frozen) : null;

        static WaitingPage? WaitingIn(PeerAnswer answer) =>
            answer.IsDone && OutboxPage.TryDecode(answer.Result.Span, out OutboxPage? page) ? page.Waiting : null;
    }

    /// <summary>Null unless every shard answers.</summary>
    private async Task<EntityCounts[]?> CountEntitiesAsync(EntityShards? shards)
    {
        if (shards is null)
        {
            return null;
        }

        PeerAnswer[] counts = await shards.ReadAllAsync(EntityCounts.Query(time)).ConfigureAwait(false);
        return Array.TrueForAll(counts, answer => answer.IsDone) ? EntityCounts.Sum(counts.Select(answer => answer.Result)) : null;
    }

    private static IEnumerable<ClusterNodeStatus> NodesNamedIn(PolledNode[] answers) => answers
        .SelectMany(answer => answer.Status?.Nodes ?? [])
        .OrderBy(node => (node.Node, node.Address.Length == 0))
        .DistinctBy(node => node.Node);

    private Task<PolledNode[]> AskAsync(IEnumerable<ClusterNodeStatus> nodes) => Task.WhenAll(nodes.Select(AskAsync));

    private async Task<PolledNode> AskAsync(ClusterNodeStatus node)
    {
        PeerAnswer[] answers = await Task.WhenAll(
            source.AskAsync(node, default, RequestKind.Status, StatusOperation.EvidenceRequest),
            source.AskAsync(node, default, RequestKind.Causal, InspectCausal)).ConfigureAwait(false);
        if (!answers[0].IsDone || !NodeStatus.TryRead(answers[0].Result.Span, out NodeStatus? status) || status.Node != node.Node)
        {
            return new PolledNode(node, Status: null, Now, answers[0].IsDone ? "the answer is not this node's status" : answers[0].Detail);
        }

        // Every viewer sees the findings. The application's page has the details of a stall, for those who may see entities.
        status = status with { Problems = [.. status.Problems.Select(each => each.WithoutData())] };
        return new PolledNode(node, status, Now, Trouble: null)
        {
            Causal = answers[1].IsDone && GeneratedMessages.TryParse(InspectReply.Parser, answers[1].Result.Span, out InspectReply? reply) ? reply : null,
        };
    }

    /// <summary>Only the config group knows of a shard whose nodes are all down. A follower read needs no quorum.</summary>
    private async Task<List<GroupRecord>> ExpectedGroupsAsync(PolledNode[] answers)
    {
        var groups = new List<GroupRecord>();
        PolledNode? host =
            answers.MaxBy(
                answer => answer.Status?.Groups.FirstOrDefault(
                    group => group.Group == answer.Status.ConfigGroup)?.Replicas.Max(replica => replica.Applied));
        GroupId config = host?.Status?.ConfigGroup ?? default;
        for (bool hasMore = config != default; hasMore;)
        {
            byte[] query = ConfigCodec.Encode(new AskGroups("", groups is [.., var last] ? new GroupId(last.Group.Value + 1) : default, GroupsPerPage));
            PeerAnswer answer = await source.AskAsync(host!.Node, config, RequestKind.Read, ClusterSource.FollowerRead(query)).ConfigureAwait(false);
            GroupsAnswer? page = answer.IsDone && ConfigCodec.TryRead(answer.Result.Span, out ConfigAnswer? known, out _) ? known as GroupsAnswer : null;
            groups.AddRange(page?.Groups ?? []);
            hasMore = page is { More: true, Groups.IsEmpty: false };
        }

        return groups.FindAll(group => group.Stage == GroupStage.Serving);
    }
}
