using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Akka.Clustering;

/// <summary>What a node that is in no Akka cluster says about itself.</summary>
internal enum WaiterKind
{
    /// <summary>May hold replicas, and votes.</summary>
    Holder,

    /// <summary>Holds no replicas, and is not counted.</summary>
    Client,

    /// <summary>Is the first of its own seed nodes, so it forms a cluster without asking.</summary>
    FirstSeed,

    /// <summary>Runs a release without votes, in which the lowest founder forms the cluster without asking, and no other node does.</summary>
    EarlierRelease,
}

/// <summary>
/// Decides when a node that is in no Akka cluster may form one: with the votes of a majority, each of which goes to one node at a time. It reads no clock and
/// sends nothing. See docs/design/akka-cluster.md.
/// </summary>
/// <param name="listed">The nodes of the settings.</param>
/// <param name="formingTime">How long a node that has won may take to form the cluster.</param>
internal sealed class FormationRules(NodeId self, ImmutableSortedSet<NodeId> founders, ImmutableHashSet<NodeId> listed, TimeSpan formingTime)
{
    private static readonly TimeSpan CampaignTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan AnswerLife = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DelayPerRank = TimeSpan.FromSeconds(2);

    private readonly Dictionary<NodeId, (WaiterKind Kind, MonotonicTime At)> _waiters = [];
    private readonly HashSet<NodeId> _votes = [];
    private (NodeId Candidate, MonotonicTime Until) _promise;
    private MonotonicTime? _eligibleSince;

    /// <summary>The nodes that may hold replicas for all that this one knows. They count until the config group has answered.</summary>
    public ImmutableHashSet<NodeId> Known { get; set; } = [];

    /// <summary>The config group's answer, which shows that this node reaches a quorum of it. Default without one.</summary>
    public ImmutableArray<NodeAnswer> Registered { get; set; }

    /// <summary>
    /// The node has never run, and has waited for answers. If it is the lowest founder and has heard nobody, it needs no votes: applications start it first, and wait for it.
    /// </summary>
    public bool MayFoundAlone { get; set; }

    /// <summary>Whether it needs no votes.</summary>
    public bool IsAlone => MayFoundAlone && self == founders.Min && !Waiters(WaiterKind.Holder).Any();

    /// <summary>When this node's campaign began, which also identifies it; null if there is none.</summary>
    public MonotonicTime? Campaign { get; private set; }

    /// <summary>The nodes of which a majority must vote.</summary>
    public IReadOnlySet<NodeId> Electorate
    {
        get
        {
            IEnumerable<NodeId> holders = Registered.IsDefault
                ? founders.Union(Known)
                : founders.Except(Registered.Where(each => each.Node.Draining).Select(each => each.Node.Node))
                    .Union(Registered.Where(each => each.Replicas > 0 || (listed.Contains(each.Node.Node) && !each.Node.Draining)).Select(each => each.Node.Node));
            return holders.Union(Waiters(WaiterKind.Holder)).Except(Waiters(WaiterKind.Client)).Append(self).ToHashSet();
        }
    }

    /// <param name="vote">The campaign of this node that the other has voted for, if any.</param>
    public void Hear(NodeId node, WaiterKind kind, MonotonicTime? vote, MonotonicTime now)
    {
        _waiters[node] = (kind, now);
        if (Campaign is not null && (vote == Campaign || (kind == WaiterKind.EarlierRelease && self == founders.Min)))
        {
            _votes.Add(node);
        }
    }

    /// <summary>Gives this node's vote to a candidate, unless another one could still use it.</summary>
    public bool TryVoteFor(NodeId candidate, MonotonicTime now)
    {
        if (_promise.Candidate != candidate && now < _promise.Until)
        {
            return false;
        }

        _promise = (candidate, now + CampaignTime + formingTime);
        return true;
    }

    /// <summary>Begins or ends this node's campaign.</summary>
    /// <returns>True once for a campaign that is won: the node may form a cluster within the forming time.</returns>
    public bool Advance(MonotonicTime now)
    {
        KeyValuePair<NodeId, (WaiterKind Kind, MonotonicTime At)>[] present = [.. _waiters.Where(each => now.Since(each.Value.At) < AnswerLife)];
        bool hasRival = present.Any(each => each.Value.Kind == WaiterKind.FirstSeed || (each.Value.Kind == WaiterKind.EarlierRelease && each.Key == founders.Min));

        // A node does not campaign while its own vote is out, even for itself. That lets the votes of a failed campaign run out.
        if (Campaign is null && now >= _promise.Until && !hasRival && IsQuorum([self, .. present.Select(each => each.Key)]))
        {
            _eligibleSince ??= now;
            int rank = present.Count(each => each.Value.Kind == WaiterKind.Holder && each.Key.CompareTo(self) < 0);
            if (now.Since(_eligibleSince.Value) >= DelayPerRank * rank)
            {
                (Campaign, _promise) = (now, (self, now + CampaignTime + formingTime));
                _votes.Clear();
            }
        }
        else
        {
            _eligibleSince = null;
        }

        bool isOpen = Campaign is { } began && now.Since(began) < CampaignTime && !hasRival, isWon = isOpen && IsQuorum([self, .. _votes]);
        Campaign = isOpen && !isWon ? Campaign : null;
        return isWon;
    }

    // Lists of nodes can differ between nodes. The founders cannot, and a quorum of the config group stands in for them, since they can be replaced.
    private bool IsQuorum(HashSet<NodeId> nodes) => IsAlone
        || ((!Registered.IsDefault || 2 * founders.Count(nodes.Contains) > founders.Count) && Electorate is var all && 2 * all.Count(nodes.Contains) > all.Count);

    private IEnumerable<NodeId> Waiters(WaiterKind kind) => _waiters.Where(each => each.Value.Kind == kind).Select(each => each.Key);
}
