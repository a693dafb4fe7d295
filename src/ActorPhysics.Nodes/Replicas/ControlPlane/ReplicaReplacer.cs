using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>The replicas of a node, as <see cref="ReplicaReplacer"/> needs them. Used on the loop.</summary>
internal interface ILocalReplicas
{
    IEnumerable<ReplicaActor> Actors { get; }

    ReplicaActor? ActorOf(GroupId group);

    /// <summary>Null for a group of the settings.</summary>
    GroupCharter? CharterOf(GroupId group);

    /// <summary>The highest id of a replica of the group that the node has any record of.</summary>
    ReplicaId HighestOf(GroupId group);
}

/// <summary>
/// Brings a member whose storage is lost back under a new replica id (docs/design/identity.md). The leader's node asks the node of each silent
/// member. If that node finds the member lost, it hosts an empty replica, and the leader changes the membership. Every step can be repeated, so
/// either node may crash at any point. Used on the loop.
/// </summary>
internal sealed class ReplicaReplacer(NodeId self, IEventLoop loop, INodeRequests requests, ILocalReplicas replicas, IHostingOrders hosting) : ITimerTarget
{
    private const int MaxRequestsPerNode = 64;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    // By node: the groups still to ask about in this round, and the number of requests under way.
    private readonly SortedDictionary<NodeId, Round> _rounds = [];

    public void Start() => loop.SetTimer(loop.Now + Interval, this, tag: 0);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        Start();
        IEnumerable<(ReplicaActor Leader, Member Member)> silent = replicas.Actors
            .Where(replica => replica is { ConsensusRole: LineRole.Leader, IsQuiescent: false })
            .SelectMany(leader => SilentMembers(leader).Select(member => (leader, member)));
        foreach (IGrouping<NodeId, (ReplicaActor, Member)> ofNode in silent.GroupBy(each => each.Member.Node).Where(each => !_rounds.ContainsKey(each.Key)))
        {
            _rounds.Add(ofNode.Key, new Round(new Queue<(ReplicaActor, Member)>(ofNode)));
            AskNext(ofNode.Key);
        }
    }

    /// <summary>Handles a leader's request. The result is the id of the replica that takes the member's place.</summary>
    public void Accept(IOrderAsker asker, in ClientRequest request)
    {
        if (ReplaceReplicaOperation.TryRead(request.Operation, out ReplaceReplicaOperation replace))
        {
            Replace(asker, request.Group, replace);
        }
        else
        {
            asker.Answer(ResponseOutcome.BadRequest, "the request is malformed");
        }
    }

    /// <summary>Skips the next id, which an operator may just have given to another node.</summary>
    private static ReplicaId ProposeId(GroupConfiguration configuration, Member lost) => ReplicaIds.Next(lost.Node, new ReplicaId(configuration.HighestReplica.Value + 1));

    /// <summary>Members that are leaving anyway are left out.</summary>
    private static IEnumerable<Member> SilentMembers(ReplicaActor leader)
    {
        GroupConfiguration configuration = leader.Configurations.Newest;
        return leader.SilentPeers.Where(peer => configuration.Target is null || configuration.Target.Find(peer) is not null).Select(configuration.Find).OfType<Member>();
    }

    private void AskNext(NodeId node)
    {
        Round round = _rounds[node];
        while (round.UnderWay < MaxRequestsPerNode && round.Waiting.TryDequeue(out (ReplicaActor Leader, Member Member) next))
        {
            if (SilentMembers(next.Leader).Contains(next.Member))
            {
                Ask(round, next.Leader, next.Member);
            }
        }

        if (round.UnderWay == 0)
        {
            _rounds.Remove(node);
        }
    }

    private void Ask(Round round, ReplicaActor leader, Member member)
    {
        GroupConfiguration configuration = leader.Configurations.Newest;
        var order = new HostReplicaOperation(ProposeId(configuration, member), replicas.CharterOf(leader.Group), configuration.Incarnation);
        bool isFounder = configuration.Epoch == ConfigEpoch.Founding
            || (order.Charter is { } charter && RestoredConfig.NeedsLateFounders(charter, configuration, leader.SilentPeers));
        var operation = new ReplaceReplicaOperation(order, member.Replica, configuration.HighestReplica, isFounder);
        round.UnderWay++;
        requests.Ask(
            member.Node, leader.Group, RequestKind.ReplaceLostReplica, ProtoEncoding.ToArray<ReplaceReplicaOperation, ReplaceReplicaOperation>(operation),
            RequestTimeout, answer =>
            {
                if (answer.IsDone && HostReplicaOperation.TryRead(answer.Result.Span, out HostReplicaOperation hosted, out _))
                {
                    leader.TryTell(new ReplacementMail(member.Replica, hosted.Replica), Runtime.MailClass.Request);
                }

                round.UnderWay--;
                AskNext(member.Node);
            });
    }

    private void Replace(IOrderAsker asker, GroupId group, in ReplaceReplicaOperation replace)
    {
        if (Choose(replace, replicas.ActorOf(group), replicas.HighestOf(group)) is not { } replacement)
        {
            asker.Answer(ResponseOutcome.Refused, $"{replace.Silent} of {group} is not known to be lost");
            return;
        }

        hosting.Host(group, replace.Order with { Replica = replacement }, hosted =>
        {
            if (hosted.Outcome == ResponseOutcome.Ok)
            {
                asker.Answer(ProtoEncoding.ToArray<HostReplicaOperation.Encoder, HostReplicaOperation>(new HostReplicaOperation(replacement)));
            }
            else
            {
                asker.Answer(hosted.Outcome, hosted.Detail);
            }
        });
    }

    /// <summary>The replica that should run here instead of the silent one; null when that one is not lost.</summary>
    /// <param name="highest">The highest id that this node has any record of.</param>
    private ReplicaId? Choose(in ReplaceReplicaOperation replace, ReplicaActor? present, ReplicaId highest)
    {
        ReplicaId fresh = replace.Order.Replica.CompareTo(highest) > 0 ? replace.Order.Replica : ReplicaIds.Next(self, highest);
        return present switch
        {
            // Its data is intact, and an operator must look at why it stopped.
            { IsStopped: true } => null,
            { IsLost: true } => fresh,
            _ when present?.Replica == replace.Silent || highest == replace.Silent => null,

            // Another change used up the id of the replacement before it could join.
            { NeverBegan: true, Replica: var unused } when unused.CompareTo(replace.HighestUsed) <= 0 => fresh,

            // The replacement that an earlier request hosted, or the old member, whose right disk is back.
            { ConsensusRole: not LineRole.Retired, Replica: var running } => running,

            // A founder may never have been hosted. If it did run before, its peers will tell it.
            null when replace.IsFounder && highest.IsNone => replace.Silent,
            _ => fresh,
        };
    }

    private sealed class Round(Queue<(ReplicaActor Leader, Member Member)> waiting)
    {
        public Queue<(ReplicaActor Leader, Member Member)> Waiting { get; } = waiting;
        public int UnderWay { get; set; }
    }
}
