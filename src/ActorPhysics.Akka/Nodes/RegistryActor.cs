using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using Akka;
using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Nodes;

/// <summary>A change of the node's registry, as a journal event.</summary>
/// <param name="Items">Encoded by <see cref="RegistryCodec"/>.</param>
/// <param name="ReplacesAll">Whether it supersedes all earlier events.</param>
internal sealed record RegistryChanged(ReadOnlyMemory<byte> Items, bool ReplacesAll) : IPhysicsMessage;

/// <summary>The registry event of release 0.1.0. It is only read.</summary>
internal sealed record PageWritten(GroupId Group, HostingPage Page) : IPhysicsMessage;

internal sealed record RegistryOpened(IReadOnlyList<IPhysicsMessage> Events, ulong Incarnation) : INoSerializationVerificationNeeded;

/// <param name="MayReopen">False when another system has taken over this node, or the journal has lost events.</param>
internal sealed record RegistryClosed(string Reason, bool MayReopen) : INoSerializationVerificationNeeded;

/// <summary>
/// Persists <see cref="RegistryChanged"/> events and acknowledges each. It is fenced as replicas are: of two systems that run as one node, the later one writes.
/// </summary>
internal sealed class RegistryActor : UntypedPersistentActor
{
    private readonly ulong _former;
    private readonly string _system;
    private List<IPhysicsMessage> _events = [];
    private IncarnationBegan _last = new(0, "");

    /// <param name="former">The incarnation in which this system last had the registry open, or 0.</param>
    /// <param name="system">Unique to this actor system.</param>
    public RegistryActor(PhysicsSettings settings, ulong former, string system)
    {
        PersistenceId = IdOf(settings.Cluster, settings.Node);
        (_former, _system) = (former, system);
        (JournalPluginId, SnapshotPluginId) = (settings.Journal, settings.SnapshotStore);
    }

    public override string PersistenceId { get; }

    public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

    public static string IdOf(string cluster, NodeId node) => $"actorphysics/{cluster}/{node}/book";

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case IncarnationBegan began:
                _events.Add(_last = began);
                break;
            case RegistryChanged { ReplacesAll: true } whole:
                _events = [.. _events.OfType<IncarnationBegan>(), whole];
                break;
            case IPhysicsMessage change:
                _events.Add(change);
                break;
            case RecoveryCompleted when _former > 0 && _last.Incarnation > _former && _last.Owner != _system:
                Close($"{_last.Owner} hosts the replicas of this node now", mayReopen: false);
                break;
            case RecoveryCompleted when _last.Incarnation < _former:
                Close("the journal has lost which replicas lived here", mayReopen: false);
                break;
            case RecoveryCompleted:
                Persist(new IncarnationBegan(_last.Incarnation + 1, _system), began =>
                {
                    Context.Parent.Tell(new RegistryOpened([.. _events, began], began.Incarnation));
                    _events = [];
                });
                break;
            default:
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        if (message is RegistryChanged change)
        {
            Persist(change, _ => Sender.Tell(Done.Instance));
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Close(cause.Message, mayReopen: true);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Close(cause.Message, mayReopen: true);

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => Close(reason.Message, mayReopen: true);

    private static void Close(string reason, bool mayReopen)
    {
        Context.Parent.Tell(new RegistryClosed(reason, mayReopen));
        Context.Stop(Context.Self);
    }
}
