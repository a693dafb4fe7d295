using ActorPhysics.Actors.Outbox;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using Akka.Actor;
using LoopReplica = ActorPhysics.Actors.Replicas.ReplicaActor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>A group of which this node holds a replica, whether it runs now or not. Used on the system's physics thread.</summary>
internal sealed class HostedReplica(ReplicaPlan plan)
{
    public ReplicaPlan Plan { get; } = plan;
    public GroupId Group => Plan.Group;

    /// <summary>The persistent actor that it lives in; null between two of them.</summary>
    public IActorRef? Actor { get; set; }

    /// <summary>The replica itself; null while it is being recovered.</summary>
    public LoopReplica? Replica { get; set; }

    /// <summary>Delivers the group's effects; null while it has had none to deliver here.</summary>
    public OutboxActor? Outbox { get; set; }

    /// <summary>Commands that it has applied in this run of the node.</summary>
    public long Commands { get; set; }

    /// <summary>The last incarnation that ran in this process: if the journal knows a later one, somebody else has taken over.</summary>
    public ulong Incarnation { get; set; }

    /// <summary>The last message that the journal took in this process: if the journal knows less, it has lost what was promised.</summary>
    public long LastMessage { get; set; }

    /// <summary>Why it does not run and will not be started again by itself; null while it may.</summary>
    public string? EndedBecause { get; set; }

    /// <summary>Why it takes no part any more; null while it does.</summary>
    public string? RetiredBecause { get; set; }

    /// <summary>Why the settings contradict its journal, or null. Canceled if its first recovery fails for another reason.</summary>
    public TaskCompletionSource<string?> SettingsConflict { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Its actor ended, and with it what lived beside the replica.</summary>
    public void Leave()
    {
        SettingsConflict.TrySetCanceled();
        Actor = null;
        Outbox?.Stop();
        Outbox = null;
    }

    public bool TakesPart => Replica is { IsStopped: false, IsStateBroken: false } && RetiredBecause is null;

    public bool Leads => Replica is { Role: LineRole.Leader };
}
