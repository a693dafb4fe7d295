using System.Reflection;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.SBR;
using Akka.Configuration;
using Akka.Event;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Akka's keep-majority resolver, counting only the members that hold replicas. Both sides of a partition must count alike, or both could survive.
/// So while any member runs another resolver, as in a rolling upgrade, this one counts all members, as Akka does by default.
/// </summary>
internal sealed class ReplicaAwareDowning(ActorSystem system, Cluster cluster) : IDowningProvider
{
    /// <summary>The role of members that may hold replicas.</summary>
    public const string ReplicaRole = "actorphysics-replicas";

    /// <summary>The role of members that run this provider.</summary>
    public const string ProviderRole = "actorphysics-downing";

    public const string RoleKey = "akka.cluster.split-brain-resolver.keep-majority.role";

    public TimeSpan DownRemovalMargin => new SplitBrainResolverProvider(system, cluster).DownRemovalMargin;

    public Props DowningActorProps => Props.Create<Selector>(cluster);

    private sealed class Selector(Cluster cluster) : UntypedActor
    {
        // Akka's strategies are internal, and its provider takes the role from the system's configuration only.
        private static readonly FieldInfo? ProviderSettings = typeof(SplitBrainResolverProvider)
            .GetFields(BindingFlags.Instance | BindingFlags.NonPublic).FirstOrDefault(each => each.FieldType == typeof(SplitBrainResolverSettings));

        private IActorRef? _resolver;
        private bool _countsReplicas;
        private bool _hasWarned;
        private HashSet<Member> _unreachable = [];

        protected override void PreStart() => cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));

        protected override void PostStop() => cluster.Unsubscribe(Self);

        protected override void OnReceive(object message)
        {
            if (message is ClusterEvent.CurrentClusterState state)
            {
                Select(state);
            }
            else
            {
                cluster.SendCurrentClusterState(Self);
            }
        }

        private void Select(ClusterEvent.CurrentClusterState state)
        {
            // Members that join during a partition are known to one side only.
            Member[] members = [.. state.Members.Where(member => member.Status is not (MemberStatus.Joining or MemberStatus.WeaklyUp))];
            Member[] holders = [.. members.Where(member => member.HasRole(ReplicaRole))];
            bool isAgreed = ProviderSettings is not null && members.All(member => member.HasRole(ProviderRole));
            bool countsReplicas = isAgreed && holders.Length > 0;
            if (!isAgreed && holders.Length > 0 && !_hasWarned)
            {
                _hasWarned = true;
                Context.GetLogger().Warning(
                    "Not every member runs the split-brain resolver of ActorPhysics, so it counts all members, and the loss of members without replicas can down "
                    + "healthy voters. Unless this is a rolling upgrade, set {0} = {1} on all members", RoleKey, ReplicaRole);
            }

            // Akka downs everybody when reachability keeps changing, as when clients die one by one. The side that will be kept starts its clock again instead.
            bool restartsClock = countsReplicas && !_unreachable.SetEquals(state.Unreachable) && 2 * holders.Except(state.Unreachable).Count() > holders.Length;
            _unreachable = [.. state.Unreachable];
            if (_resolver is null || countsReplicas != _countsReplicas || restartsClock)
            {
                _countsReplicas = countsReplicas;
                Restart();
            }
        }

        private void Restart()
        {
            if (_resolver is not null)
            {
                Context.Stop(_resolver);
            }

            var provider = new SplitBrainResolverProvider(Context.System, cluster);
            if (_countsReplicas)
            {
                Config byRole = ConfigurationFactory.ParseString($"{RoleKey} = {ReplicaRole}").WithFallback(Context.System.Settings.Config);
                ProviderSettings!.SetValue(provider, new SplitBrainResolverSettings(byRole));
            }

            _resolver = Context.ActorOf(provider.DowningActorProps.WithDispatcher(Context.Props.Dispatcher));
        }
    }
}
