using System.Collections.Concurrent;
using System.Collections.Immutable;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Leases;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;

namespace ActorPhysics.Akka.Clustering;

/// <summary>
/// Finds the members of the Akka cluster whose groups a single node does not share: other single nodes, and clusters that several nodes founded. The single node's
/// leases and journal refuse to work while there is such a rival. It sends only Akka's own messages, which members without ActorPhysics can answer. Thread-safe.
/// </summary>
internal sealed class SingleNodeGuard
{
    private const string ActorName = "actorphysics-single-node";
    private const string Greeting = "single-node";
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system;
    private readonly Cluster _cluster;
    private readonly bool _isIndependent;
    private readonly IActorRef _actor;
    private readonly ConcurrentDictionary<UniqueAddress, TaskCompletionSource> _probes = new();
    private ImmutableHashSet<UniqueAddress> _rivals = [];
    private CancellationTokenSource _rivalFound = new();
    private volatile ImmutableSortedSet<Member>? _probed;
    private volatile bool _hasUsers;

    private SingleNodeGuard(ExtendedActorSystem system, bool isIndependent, bool hasUsers)
    {
        (_system, _cluster, _isIndependent, _hasUsers) = (system, Cluster.Get(system), isIndependent, hasUsers);
        _actor = system.SystemActorOf(Props.Create(() => new Watcher(this)).WithDeploy(Deploy.Local), ActorName);
        _cluster.Subscribe(_actor, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
    }

    /// <summary>Why leases and the journal must not work now, and what to set; null if they may.</summary>
    public string? Conflict
    {
        get
        {
            // A member that is downed sees all others as removed, although they go on.
            ImmutableHashSet<UniqueAddress> rivals = Volatile.Read(ref _rivals);
            return !_hasUsers || _isIndependent || rivals.IsEmpty || rivals.FirstOrDefault(each => _cluster.IsTerminated || IsMember(each)) is not { } rival
                ? null
                : $"{_cluster.SelfAddress} runs a single ActorPhysics node and {rival.Address}, a member of the same Akka cluster, runs another, so each would have leases and events of its own. "
                    + "Make them one cluster: set NodeId and Nodes or DiscoveryService in ActorPhysicsOptions (actorphysics.node.id and actorphysics.cluster.nodes), "
                    + "or give the journal ContactPoints. If each is meant to be on its own, set IsIndependent (actorphysics.node.independent = on).";
        }
    }

    /// <summary>Is cancelled when the next <see cref="Conflict"/> is found. Call it before reading that property.</summary>
    public CancellationToken WatchForConflict() => Volatile.Read(ref _rivalFound).Token;

    /// <summary>A node of a cluster with several founders only makes itself known. One of a cluster with one founder may have grown from the single node, and is no rival.</summary>
    public static SingleNodeGuard? StartIfNeeded(ExtendedActorSystem system, PhysicsSettings settings)
    {
        Config config = system.Settings.Config;
        bool isIndependent = PhysicsSettings.Parse("node.independent", key => config.GetBoolean($"{PhysicsSettings.SectionName}.{key}"));
        bool isSingle = settings is { Nodes.Length: 1, Options.Cluster.Discovery: null };
        return system.Settings.HasCluster && (isSingle || settings.Groups.Any(group => group.Members.Length > 1))
            ? new SingleNodeGuard(system, isIndependent || !isSingle, hasUsers: settings.Groups.Any(group => group.Name == config.GetString($"{PhysicsLease.ConfigPath}.group")))
            : null;
    }

    /// <summary>Notes that a lease or a journal depends on the node. Groups and spaces alone may well be each member's own.</summary>
    public SingleNodeGuard AddUser()
    {
        _hasUsers = true;
        return this;
    }

    /// <summary>Waits until each reachable member has been asked once, so that a member that has just joined does not act first.</summary>
    /// <exception cref="PhysicsConfigurationException">There is a <see cref="Conflict"/>.</exception>
    public async ValueTask CheckAsync(CancellationToken cancellation)
    {
        ClusterEvent.CurrentClusterState state = _cluster.State;
        if (!_isIndependent && !ReferenceEquals(state.Members, _probed))
        {
            await Task.WhenAll(state.Members.Except(state.Unreachable).Select(member => ProbeOnceAsync(member.UniqueAddress))).WaitAsync(cancellation).ConfigureAwait(false);
            _probed = state.Members;
        }

        if (Conflict is { } conflict)
        {
            throw new PhysicsConfigurationException(conflict);
        }
    }

    private bool IsMember(UniqueAddress address) => _cluster.State.Members.Any(member => member.UniqueAddress.Equals(address));

    /// <summary>Completes with the member's answer, or with its first silence.</summary>
    private Task ProbeOnceAsync(UniqueAddress member)
    {
        if (member.Equals(_cluster.SelfUniqueAddress))
        {
            return Task.CompletedTask;
        }

        var fresh = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource asked = _probes.GetOrAdd(member, fresh);
        if (asked == fresh)
        {
            _ = ProbeAsync(member, asked);
        }

        return asked.Task;
    }

    private async Task ProbeAsync(UniqueAddress member, TaskCompletionSource asked)
    {
        ActorSelection guard = _system.ActorSelection(new RootActorPath(member.Address) / "system" / ActorName);
        do
        {
            try
            {
                if (await guard.Ask<ActorIdentity>(new Identify(Greeting), ProbeTimeout, CancellationToken.None).ConfigureAwait(false) is { Subject: { } rival })
                {
                    // That member may have asked before this node had started.
                    rival.Tell(Greeting, _actor);
                    AddRival(member);
                }

                return;
            }
            catch (AskTimeoutException)
            {
                // It is asked again for as long as it is a member.
            }
            finally
            {
                asked.TrySetResult();
            }
        }
        while (!_cluster.IsTerminated && IsMember(member));
    }

    private void AddRival(UniqueAddress member)
    {
        if (ImmutableInterlocked.Update(ref _rivals, rivals => rivals.Add(member)) && Conflict is { } conflict)
        {
            _system.Log.Error("{0}", conflict);
            _ = Interlocked.Exchange(ref _rivalFound, new CancellationTokenSource()).CancelAsync();
        }
    }

    private sealed class Watcher(SingleNodeGuard guard) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case ClusterEvent.MemberRemoved removed when !guard._cluster.IsTerminated:
                    guard._probes.TryRemove(removed.Member.UniqueAddress, out _);
                    ImmutableInterlocked.Update(ref guard._rivals, rivals => rivals.Remove(removed.Member.UniqueAddress));
                    break;
                case ClusterEvent.IMemberEvent { Member: { Status: not MemberStatus.Removed } member }:
                    _ = guard.ProbeOnceAsync(member.UniqueAddress);
                    break;

                // A sender that is not known as a member yet is asked once it is.
                case Greeting when guard._cluster.State.Members.FirstOrDefault(each => each.Address == Sender.Path.Address) is { } greeter:
                    guard.AddRival(greeter.UniqueAddress);
                    break;
            }
        }
    }
}
