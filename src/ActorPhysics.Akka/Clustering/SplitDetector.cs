using System.Globalization;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Platform;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Finds nodes with replicas that are up in another Akka cluster than this one. It writes only to connected nodes that are no reachable members, so it is
/// silent while there is one cluster.
/// </summary>
/// <param name="report">Takes the finding in words, or an empty text.</param>
internal sealed class SplitDetector(PhysicsNode node, Action<string> report) : UntypedActor, IWithTimers
{
    public const string ActorName = "actorphysics-split-detector";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly SortedDictionary<NodeId, Stranger> _strangers = [];
    private string _finding = "";
    private bool _rejoins;

    internal enum Order
    {
        Look,

        /// <summary>After a restart the <see cref="ClusterJoiner"/> would join the others.</summary>
        MayRejoin,
        Rejoin,
        Stay,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsUp => !_cluster.IsTerminated && _cluster.SelfMember.Status == MemberStatus.Up;

    private int Holders => HoldersIn(_cluster.State);

    /// <summary>Unreachable members do not count, because one that stays in the minority keeps them in its cluster.</summary>
    public static int HoldersIn(ClusterEvent.CurrentClusterState state) =>
        state.Members.Except(state.Unreachable).Count(member => member.HasRole(ReplicaAwareDowning.ReplicaRole));

    protected override void PreStart() => Timers.StartPeriodicTimer(Order.Look, Order.Look, Interval);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Order.MayRejoin:
                _rejoins = _cluster.Settings.DowningProviderType == typeof(ReplicaAwareDowning);
                break;
            case Order.Rejoin when IsUp && Holders == 1:
                _log.Warning("This node is the only one with replicas in its Akka cluster. It downs that cluster, to join the other after a restart");
                NodeExit.Of(Context.System).OnDowningItself("the other nodes are in another Akka cluster");
                foreach (Member each in _cluster.State.Members.OrderBy(each => each.Address == _cluster.SelfAddress))
                {
                    _cluster.Down(each.Address);
                }

                break;
            case Order.Look:
                Judge();
                _ = IsUp ? node.ConnectedAddressesAsync().PipeTo(Self) : null;
                break;
            case string[] connected when IsUp:
                ClusterEvent.CurrentClusterState state = _cluster.State;
                string greeting = FormattableString.Invariant($"{node.Settings.Cluster}\n{node.Settings.Node.Value}\n{ResolverActor.IdOf(_cluster.SelfUniqueAddress)}\n{Holders}");
                foreach (Address other in connected.Select(text => ClusterJoiner.AddressOf(_cluster.SelfAddress, text)).OfType<Address>()
                    .Except(state.Members.Except(state.Unreachable).Select(member => member.Address)))
                {
                    Context.ActorSelection(new RootActorPath(other) / "system" / ActorName).Tell(greeting, Self);
                }

                break;

            // A member is up only after all members have seen it join.
            case string text when text.Split('\n') is [string cluster, string id, string member, string holders, ..] && cluster == node.Settings.Cluster && IsUp && !IsMember(member)
                && ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong number) && int.TryParse(holders, CultureInfo.InvariantCulture, out int count):
                MonotonicTime now = BootClock.Read();
                _strangers[new NodeId(number)] = new Stranger(member, count, _strangers.GetValueOrDefault(new NodeId(number)) is { } known && known.Member == member ? known.First : now, now);
                break;
            default:
                break;
        }
    }

    private bool IsMember(string id) => _cluster.State.Members.Any(member => ResolverActor.IdOf(member.UniqueAddress) == id);

    private void Judge()
    {
        MonotonicTime now = BootClock.Read();
        Array.ForEach([.. _strangers.Where(each => now.Since(each.Value.Last) > Memory).Select(each => each.Key)], id => _strangers.Remove(id));

        // One greeting may be the last of a member that has been removed since.
        KeyValuePair<NodeId, Stranger>[] rivals = [.. _strangers.Where(each => IsUp && each.Value.Last.Since(each.Value.First) >= Interval / 2)];
        string finding = rivals.Length == 0 ? ""
            : $"{node.Settings.Node} is in another Akka cluster than {string.Join(", ", rivals.Select(each => each.Key))}, so singletons and sharded entities can run twice";
        if (finding != _finding && finding.Length > 0)
        {
            _log.Error("{0}. Stop all members of the smaller cluster, then start them again", finding);
        }

        report(_finding = finding);

        // A larger cluster is left to the operator, since it may hold the quorum of a group.
        if (_rejoins && Holders == 1 && rivals.Any(each => each.Value.Holders > 1))
        {
            _ = IsSpareAsync().PipeTo(Self, success: isSpare => isSpare ? Order.Rejoin : Order.Stay);
        }
    }

    private async Task<bool> IsSpareAsync() =>
        ResolverActor.KeepsQuorums(await node.GetStatusAsync().ConfigureAwait(false), await node.ConnectedAddressesAsync().ConfigureAwait(false));

    /// <param name="Holders">How many members of its cluster may hold replicas.</param>
    private sealed record Stranger(string Member, int Holders, MonotonicTime First, MonotonicTime Last);
}
