using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Paging;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>
/// One replica of one group on a simulated node: its records and snapshots, which stay, and the shipped actor that runs on them while the node's
/// process is up.
/// </summary>
internal sealed class SimulatedReplica : ISupervisionListener
{
    private readonly SimulatedNode _node;
    private readonly ProcessPorts _ports;
    private ReplicaSettings _settings;
    private GroupConfiguration? _editedFounding;
    private bool _ranBefore;

    public SimulatedReplica(SimulatedNode node, SimulatedGroup group, ReplicaId id)
    {
        _node = node;
        Group = group;
        _settings = group.Settings with { Self = id };
        Subject = new Subject(group.Observatory, id, node.Index);
        Disk = new SimulatedDisk(node.Condition, Subject);
        Subject.Disk = Disk;
        _ports = new ProcessPorts(node.World, this);
    }

    public SimulatedGroup Group { get; }
    public SimulatedNode Node => _node;
    public Subject Subject { get; }
    public SimulatedDisk Disk { get; }

    /// <summary>Null while the process is down.</summary>
    public ReplicaActor? Actor { get; private set; }

    public JournalStreamId Stream => new(Group.Founding.Group, Subject.Id);

    /// <summary>Recovers from the disk and begins, within a turn of its process.</summary>
    public void Begin(SimulatedJournal journal, IJournal face, IEventLoop loop, ulong randomSeed)
    {
        journal.Mount(Stream, Disk);
        if (Disk.HasTornTail)
        {
            Group.Observatory.Marks.Mark(CoverageMark.TornTail);
        }

        _settings = _settings with { LogCache = Group.LogCacheBytes == 0 ? null : new LogCache(Group.LogCacheBytes, _node) };
        _settings = Group.DifferingBuild is not { } build ? _settings
            : _settings with { ResultCheck = build.SettingsOf(this), Options = _settings.Options with { SeedsFromSnapshot = true } };
        RecoveredState recovered = Recover(face);
        _ranBefore |= Group.IsCrashStop;
        var host = new ReplicaHost(face, Disk.Snapshots, _node, _ports, _node.Levels?.Before(_ports) ?? _ports, _ports, _node.Clock);
        ActorSettings actor = ActorSettings.WithDefaults(new ActorName($"{_node.Node}/{Group.Founding.Group}"), loop, new Supervisor(this));
        Actor = new ReplicaActor(actor, _settings, recovered, host, randomSeed);
        Subject.Started(Actor, recovered.Replica);
        Actor.Start();
    }

    /// <summary>Takes effect at the next start.</summary>
    public void Edit(SettingsEdit edit)
    {
        GroupConfiguration founding = Group.Founding;
        switch (edit)
        {
            case SettingsEdit.Founders:
                _editedFounding = GroupConfiguration.Create(
                    founding.Group, founding.Incarnation, founding.Epoch, [new Member(Subject.Id, _node.Node, MemberRole.Voter)],
                    QuorumSystem.Majority(Subject.Id), founding.FailureModel);
                break;
            case SettingsEdit.Sessions:
                _settings = _settings with { Sessions = _settings.Sessions with { MaxSessions = 1, IdleTimeoutMs = 1 } };
                break;
            default:
                var halved = _settings.Options with { LeaseDuration = Group.Settings.Options.LeaseDuration / 2 };
                _settings = halved.Validate() is null ? _settings with { Options = halved } : _settings;
                break;
        }
    }

    /// <summary>Puts an older or empty disk in while the process is down.</summary>
    public void Restore(SimulatedDisk copy)
    {
        Disk.CopyFrom(copy);
        (_ranBefore, _settings) = (false, Group.Settings with { Self = Subject.Id });
        Subject.RollBack();
    }

    /// <summary>Its journal and snapshots are gone while the process is down. The node still knows that it has run.</summary>
    public void LoseDisk()
    {
        Restore(new SimulatedDisk(_node.Condition, watcher: null));
        _ranBefore = true;
    }

    /// <summary>Its process is gone, with all that it had not made durable.</summary>
    public void Crash(Randomness.SeededRandom random)
    {
        if (Actor is null)
        {
            return;
        }

        Actor = null;
        Disk.Crash(random);
        Subject.Crashed();
        _ports.Reset();
    }

    /// <summary>Hands a client's request to the replica, or answers at once that it cannot be taken in.</summary>
    /// <param name="moment">For a snapshot read.</param>
    public void Offer(RequestToken token, byte[] encoded, ConsistencyLevel level, LogTime? moment = null, KeyRange? scope = null)
    {
        ReadLevel? read = level switch
        {
            ConsistencyLevel.StrongRead => ReadLevel.Strong,
            ConsistencyLevel.LeaseRead => ReadLevel.Lease,
            ConsistencyLevel.FollowerRead or ConsistencyLevel.SnapshotRead => ReadLevel.Follower,
            _ => null,
        };
        _ports.TakenIn(token);
        if (read is null && Group.Admits && CommandView.TryRead(encoded, out CommandView command, out _))
        {
            Admit(token, command);
            return;
        }

        bool taken = read is { } asked ? Actor!.TryOfferRead(token, encoded, asked, level, scope, moment) : Actor!.TryOfferCommand(token, encoded);
        RefuseUnless(taken, token);
    }

    /// <summary>Hands an operator's request to the replica.</summary>
    public void Offer(TransferMail transfer)
    {
        _ports.TakenIn(transfer.Request);
        RefuseUnless(Actor!.TryTell(transfer, MailClass.Request), transfer.Request);
    }

    /// <summary>Hands an operator's request to the replica.</summary>
    public void Offer(MembershipMail change)
    {
        _ports.TakenIn(change.Request);
        RefuseUnless(Actor!.TryTell(change, MailClass.Request), change.Request);
    }

    /// <summary>As the others; what comes to a process that died meanwhile is lost.</summary>
    public void OfferIfUp(MembershipMail change)
    {
        if (Actor is not null)
        {
            Offer(change);
        }
    }

    /// <summary>The first role comes after the run's record is durable: from now on the node's folder says that the replica has run.</summary>
    public void NoteRun() => _ranBefore = true;

    public void ActorFailed(ActorFailure failure)
    {
        if (failure.Fault is JournalFaultException)
        {
            _node.JournalFailed();
        }
        else
        {
            Group.Observatory.ProductFault(Subject, failure.Fault);
        }
    }

    private RecoveredState Recover(IJournal journal)
    {
        (GroupConfiguration? edited, _editedFounding) = (_editedFounding, null);
        try
        {
            return ReplicaRecovery.Recover(_settings, edited ?? Group.Founding, journal, Disk.Snapshots, _ranBefore);
        }
        catch (UnrecoverableReplicaException refusal) when (refusal.IsCausedBySettings && edited is not null)
        {
            Group.Observatory.Marks.Mark(CoverageMark.SettingsRefused);
            Group.Observatory.Trace?.Happened(Subject, $"refuses to start: {refusal.Message}");
            return Recover(journal);
        }
    }

    private void Admit(RequestToken token, in CommandView command)
    {
        bool taken = Actor!.TryOfferCommand(token, command, out Rejection? rejection);
        if (rejection is null)
        {
            RefuseUnless(taken, token);
        }
        else
        {
            _ports.Rejected(token, rejection.IsTemporary || Actor.Role != LineRole.Leader ? ResponseOutcome.Unavailable : ResponseOutcome.BadRequest);
        }
    }

    private void RefuseUnless(bool taken, RequestToken token)
    {
        if (!taken)
        {
            _ports.Refused(token, Refusal.Overloaded, default, detail: null);
        }
    }
}
