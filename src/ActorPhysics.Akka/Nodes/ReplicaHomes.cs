using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;
using Akka;
using Akka.Actor;
using Akka.Event;
using HostingRules = ActorPhysics.Actors.Replicas.HostingRules;
using LoopReplica = ActorPhysics.Actors.Replicas.ReplicaActor;
using ReplicaActor = ActorPhysics.Akka.Replicas.ReplicaActor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// The replicas that live in this system, each in a persistent actor of its own: those of the settings, and those that the config group ordered, which the node's
/// book names. Used on the system's physics thread; actors are made within the node's own handling of a message.
/// </summary>
internal sealed class ReplicaHomes(PhysicsSettings settings, StateMachineRegistry machines, IActorContext context, ILoggingAdapter log) : IReplicaHomes, IReplicaFollower, ILocalReplicas
{
    private static readonly TimeSpan WritePatience = TimeSpan.FromSeconds(20);

    private readonly SortedDictionary<GroupId, HostedReplica> _replicas = [];

    // Written on the loop, read by the worker.
    private readonly Lock _gate = new();
    private readonly SortedDictionary<GroupId, HostingPage> _pages = [];
    private readonly HashSet<GroupId> _configured = [.. settings.Groups.Select(group => group.Id)];
    private int _children;

    public IReadOnlyDictionary<GroupId, HostedReplica> All => _replicas;

    public NodeId Node => settings.Node;

    /// <summary>What replicas live on; set before any is started.</summary>
    public NodeServices Services { get; set; } = null!;

    /// <summary>Carries out orders about them; set before any is started.</summary>
    public HostingDesk Hosting { get; set; } = null!;

    /// <summary>What else must hear of them; null without a config group.</summary>
    public NodeDesk? Desk { get; set; }

    /// <summary>What is done for groups that are led here; set before any is started.</summary>
    public LeaderDuties Duties { get; set; } = null!;

    /// <summary>The node's book; nobody before it is open.</summary>
    public IActorRef Book { get; set; } = ActorRefs.Nobody;

    /// <summary>Whether the book has been read, so that it is known which replicas live here.</summary>
    public bool IsOpen { get; private set; }

    public IEnumerable<LoopReplica> Actors => _replicas.Values.Select(hosted => hosted.Replica).OfType<LoopReplica>();

    /// <summary>Starts the replicas that the book names, and the founders of those groups of the settings that it does not mention.</summary>
    /// <returns>The replicas of groups of the settings.</returns>
    /// <exception cref="PhysicsConfigurationException">A group cannot be as it is configured.</exception>
    public IReadOnlyList<HostedReplica> Open(IEnumerable<PageWritten> written)
    {
        var pages = new SortedDictionary<GroupId, HostingPage>(written.ToDictionary(each => each.Group, each => each.Page));
        foreach (GroupSetting group in settings.Groups)
        {
            GroupCharter charter = ReplicaPlan.CharterOf(settings, group);
            ReplicaId founder = HostingRules.SeatOf(charter.Founding, Node);
            pages[group.Id] = pages.TryGetValue(group.Id, out HostingPage? page) ? page with { Charter = charter } : new(charter, founder, founder, End: null);
        }

        foreach ((GroupId group, HostingPage page) in pages)
        {
            lock (_gate)
            {
                _pages[group] = page;
            }

            if (page is not { Resident.IsNone: false, Charter: { } charter } || _replicas.ContainsKey(group))
            {
                continue;
            }

            if (_configured.Contains(group))
            {
                Settle(ReplicaPlan.Of(settings, machines, charter, page.Resident));
            }
            else if (Desk is not null)
            {
                Put(charter, page.Resident);
            }
        }

        IsOpen = true;
        return [.. _replicas.Values.Where(hosted => _configured.Contains(hosted.Group))];
    }

    public LoopReplica? ActorOf(GroupId group) => _replicas.GetValueOrDefault(group)?.Replica;

    public GroupCharter? CharterOf(GroupId group) => _configured.Contains(group) ? null : PageOf(group).Charter;

    public ReplicaId HighestOf(GroupId group) => PageOf(group).Highest;

    public HostingPage PageOf(GroupId group)
    {
        lock (_gate)
        {
            return _pages.GetValueOrDefault(group, HostingPage.Empty);
        }
    }

    public void Write(GroupId group, HostingPage page)
    {
        // A group of the settings is described by the settings at every start.
        Book.Ask<Done>(new PageWritten(group, _configured.Contains(group) ? page with { Charter = null } : page), WritePatience).GetAwaiter().GetResult();
        lock (_gate)
        {
            _pages[group] = page;
        }
    }

    public PresentReplica? Find(GroupId group) => _replicas.TryGetValue(group, out HostedReplica? hosted)
        ? new PresentReplica(hosted.Plan.Replica, hosted.Replica, IsRecovering: hosted is { Replica: null, EndedBecause: null })
        : null;

    public string? ComplaintAbout(GroupCharter charter, ReplicaId replica)
    {
        try
        {
            _ = ReplicaPlan.Of(settings, machines, charter, replica);
            return null;
        }
        catch (PhysicsConfigurationException misfit)
        {
            return misfit.Message;
        }
    }

    public void Put(GroupCharter charter, ReplicaId replica)
    {
        try
        {
            Settle(ReplicaPlan.Of(settings, machines, charter, replica));
        }
        catch (PhysicsConfigurationException misfit)
        {
            log.Error("{0} cannot host {1}: {2}", Node, charter, misfit.Message);
        }
    }

    public void Remove(GroupId group)
    {
        if (_replicas.Remove(group, out HostedReplica? hosted) && hosted.Actor is { } actor)
        {
            hosted.Leave();
            context.Stop(actor);
        }
    }

    /// <summary>Gives a replica an actor, again if it had one: the journal tells whether it may live.</summary>
    public void Start(HostedReplica hosted)
    {
        hosted.Replica = null;
        NodeServices services = Services;
        hosted.Actor = context.ActorOf(Props.Create(() => new ReplicaActor(hosted, services)).WithDispatcher(PhysicsDispatcher.Id), $"{hosted.Group}-{++_children}");
    }

    public void Settled(HostedReplica replica) => Desk?.Control.Settled(replica.Replica!);

    public void RoleChanged(HostedReplica replica)
    {
        Duties.Moved(replica);
        Desk?.Control.RoleChanged(replica.Replica!);
    }

    public void ConfigurationChanged(HostedReplica replica) => Desk?.Control.ConfigurationChanged(replica.Replica!);

    public void Applied(HostedReplica replica)
    {
        Duties.Moved(replica);
        Desk?.Control.Applied(replica.Replica!);
    }

    public void Retired(HostedReplica replica, string reason)
    {
        log.Warning("{0} takes no part in {1} any more: {2}", Node, replica.Plan.Name, reason);
        if (!replica.Replica!.IsLost)
        {
            // A lost replica stays in the book, so that the node still has it replaced after a restart.
            Hosting.Retired(replica.Group, replica.Plan.Replica);
        }
    }

    private void Settle(ReplicaPlan plan)
    {
        var hosted = new HostedReplica(plan);
        _replicas[plan.Group] = hosted;
        Start(hosted);
    }
}
