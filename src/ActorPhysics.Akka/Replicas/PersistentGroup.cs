using ActorPhysics.Actors.Runtime;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Effects;
using Akka;
using Akka.Actor;

namespace ActorPhysics.Akka.Replicas;

/// <summary>Runs each replica in a <see cref="ReplicaActor"/>, as a child of the node's actor.</summary>
internal sealed record PersistentReplicas(IActorContext Context, PhysicsSettings Settings, NodeRoster Roster, ManifestStore Manifest, CancellationToken Stopping) : IReplicaFactory
{
    private readonly Dictionary<JournalStreamId, AttachedStream> _attached = [];
    private int _children;

    /// <inheritdoc cref="JournalRegistry.Owners"/>
    public required IReadOnlySet<string> Owners { get; init; }

    public required PeerOutbox Outbox { get; init; }

    public required NodeThreads Threads { get; init; }

    /// <summary>Null unless the journal is an SQLite file.</summary>
    public required SqliteHighestQuery? Highest { get; init; }

    public bool HasRunAny => _children > 0;

    public bool MayShareStorage => true;

    public uint SnapshotStore => Manifest.SnapshotStore;

    public TimeSpan RestartPause => Settings.RestartPause;

    public HostedGroup Create(NodeCore node, GroupOrigin origin, ReplicaSettings settings) => new PersistentGroup(this, node, origin, settings);

    public ReplicaStorage Open(JournalStreamId replica) => OfflineStream.Open((ExtendedActorSystem)Context.System, Settings, replica, Owners, Stopping);

    public void Open(NodeCore node, AttachedReplica replica)
    {
        if (!replica.NeedsLeader && !_attached.Keys.Any(known => node.Registry.Causal.ContainsKey(known.Group)))
        {
            SystemChecks.WarnIfDowningEndsCausalReplica(Context.System, replica.Name);
        }

        AttachedStream stream = _attached[replica.Stream] = _attached.GetValueOrDefault(replica.Stream) ?? new AttachedStream(replica.Name, replica.Stream);
        int run = stream.Run = ++_children;
        IActorRef child = Context.ActorOf(Props.Create(() => new AttachedReplicaActor(replica, stream, run, this)).WithDispatcher(Threads.DispatcherOf(loop: null)), $"{replica.Id}-{run}");
        replica.OnEnded = _ => Context.Stop(child);
    }

    public IActorRef Spawn(PersistentGroup group) =>
        Context.ActorOf(Props.Create(() => new ReplicaActor(group, this)).WithDispatcher(Threads.DispatcherOf(group.GroupLoop)), $"{group.Id}-{++_children}");
}

/// <summary>A replica across the lives of its persistent actor: after a journal failure a new actor recovers it.</summary>
internal sealed class PersistentGroup(PersistentReplicas host, NodeCore node, GroupOrigin origin, ReplicaSettings settings)
    : HostedGroup(node, origin, settings), ITimerTarget, IStreamOwner
{
    private bool _isRemoved;
    private bool _isImported;

    /// <summary>The persistent actor; null between two of them.</summary>
    public IActorRef? Child { get; private set; }

    public ulong Incarnation { get; set; }

    public long LastMessage { get; set; }

    /// <summary>Set when the replica broke an invariant; its actor then fails.</summary>
    public ActorFailure? Failure { get; private set; }

    /// <summary>Why the settings contradict the journal, or null. Canceled if the first recovery fails for another reason.</summary>
    public TaskCompletionSource<string?> SettingsConflict { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override void Open()
    {
        // A replica whose store failed stays out of service until it runs again.
        StoppedBecause = Reopener.IsReopening ? StoppedBecause : null;
        (Actor, Failure, Fault) = (null, null, null);
        if (!_isImported && Node.Importer.AppliesTo(this))
        {
            Node.RunBlocking(() => Node.Importer.ImportIfNew(this), OnImported);
            return;
        }

        AssignLoop();
        Child = host.Spawn(this);
    }

    private void OnImported(Exception? fault)
    {
        _isImported = fault is null;
        if (fault is UnrecoverableReplicaException)
        {
            SettingsConflict.TrySetResult(fault.Message);
            OnStopped(fault.Message);
        }
        else if (fault is not null)
        {
            OnChildEnded(new ReplicaEnded(Node.Id, Id, fault.Message, MayReturn: true));
        }
        else if (!_isRemoved)
        {
            Open();
        }
    }

    /// <summary>The actor stops the replica itself: only it may write to the journal.</summary>
    public override void Stop()
    {
        _isRemoved = true;
        SettingsConflict.TrySetCanceled(CancellationToken.None);
        if (Child is not null)
        {
            host.Context.Stop(Child);
        }
    }

    public void OnChildEnded(ReplicaEnded ended)
    {
        SettingsConflict.TrySetCanceled(CancellationToken.None);
        Outbox?.Stop();
        (Child, Outbox) = (null, null);
        if (ended.MayReturn)
        {
            Reopener.ForgetEvidence();
            NodeLog.ReplicaRestarts(Node.Logger, Name, ended.Reason);
            Node.Loop.SetTimer(Node.Loop.Now + host.Settings.RestartPause, this, tag: 0);
            host.Context.System.EventStream.Publish(ended);
        }
        else
        {
            OnStopped(ended.Reason);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (!_isRemoved)
        {
            Open();
        }
    }

    public override void ActorFailed(ActorFailure failure)
    {
        // The failure may come about while another actor runs, so the child is woken to notice it.
        (Failure, Fault) = (failure, failure.Fault);
        Child?.Tell(Done.Instance, ActorRefs.NoSender);
    }

    public override void OnStopped(string reason)
    {
        base.OnStopped(reason);
        host.Context.System.EventStream.Publish(new ReplicaEnded(Node.Id, Id, reason, MayReturn: false));
    }

    public override void OnRoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
        // The first role follows the run's first durable record.
        Node.Births.Record(Node, Stream);
        host.Context.System.EventStream.Publish(new ReplicaRoleChanged(Node.Id, Id, change.Role, change.Epoch, configuration.Find(change.Leader)?.Node ?? default, change.Reason));
    }

    public override string QuarantineCommand(LogIndex entry) => CommandLine("quarantine", entry)
        ?? $"ActorPhysics.Get(system).QuarantineAsync(new GroupId({Id.Value}), new LogIndex({entry.Value}))";

    public override string AcceptCommand(LogIndex entry) => CommandLine("accept", entry)
        ?? $"ActorPhysics.Get(system).AcceptResultsAsync(new GroupId({Id.Value}), new LogIndex({entry.Value}))";

    /// <summary>Null if the command line cannot reach this node.</summary>
    private string? CommandLine(string verb, LogIndex entry) =>
        Node.Options.Node.ClientAddress is { Port: not 0 } address ? $"actorphysics {verb} {Id.Value} {entry.Value} --nodes {address}" : null;
}
