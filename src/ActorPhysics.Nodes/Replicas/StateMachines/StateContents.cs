using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.StateMachines.Past;
using ActorPhysics.Nodes.Replicas.StateMachines.Results;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>What a <see cref="ReplicatedState"/> consists of. Its parts for commands, queries and queues all work on this.</summary>
internal sealed class StateContents
{
    private InvariantViolationException? _broken;

    public StateContents(StateMachineDefinition definition, IReplicatedStateMachine machine, SessionTable sessions, KeyDesk? keys, StateParts parts)
    {
        Definition = definition;
        Machine = machine;
        Sessions = sessions;
        Keys = keys;
        Parts = parts;
        Past = new RecentPast(definition, machine);
        Effects = new OutboxQueues(this);
        Desk = parts.Transactions.Table is { } table ? NewDesk(table) : null;
    }

    public StateMachineDefinition Definition { get; }

    public IReplicatedStateMachine Machine { get; }

    public MachineTraits Traits => field ??= MachineTraits.Of(Machine);

    public SessionTable Sessions { get; set; }

    /// <summary>Null for a group outside of any space.</summary>
    public KeyDesk? Keys { get; set; }

    /// <summary>What most groups do not have.</summary>
    public StateParts Parts { get; }

    public RecentPast Past { get; }

    public OutboxQueues Effects { get; }

    /// <summary>Null until the group hears of a transaction.</summary>
    public TransactionDesk? Desk { get; private set; }

    public PartJudge Judge => field ??= new PartJudge(Definition, Machine, Effects.Take);

    /// <summary>Of the entry that is being applied; null if it has no digest.</summary>
    public ResultDigester? Digester { get; set; }

    public LogTime Time => Sessions.Time;

    public OutboxState Outbox => Parts.Outbox.State;

    public TransactionTable? Transactions => Parts.Transactions.Table;

    public int MachineVersion => Parts.Version.Current;

    /// <summary>Whether this build has a version that is not in force yet.</summary>
    public bool AwaitsRaise => Definition.Version > 1 && MachineVersion < Definition.Version && Traits.Versions is not null;

    public PartState StateOf(TransactionPartId part) => Transactions?.StateOf(part, Time, out _, out _) ?? PartState.Unknown;

    public TransactionDesk OpenTransactions() => Desk ??= NewDesk(Parts.Transactions.Open());

    public void RequireSupportedVersion()
    {
        if (MachineVersion > Definition.Version)
        {
            throw Broken(
                "EntryDecodable",
                $"the group runs version {MachineVersion} of state machine '{Definition.Name}', "
                + $"and this node has version {Definition.Version}: upgrade it");
        }
    }

    public void RequireSound()
    {
        if (_broken is not null)
        {
            throw _broken;
        }
    }

    public InvariantViolationException Broken(string invariant, string detail) => _broken = new InvariantViolationException(invariant, detail);

    /// <summary>A machine must not throw; a broken invariant that it met has a name of its own.</summary>
    public InvariantViolationException BrokenBy(Exception fault, string threwOn) => _broken = fault as InvariantViolationException
        ?? new InvariantViolationException("StateMachineTotal", $"state machine '{Definition.Name}' {threwOn}{fault}");

    private TransactionDesk NewDesk(TransactionTable table) => new(Definition, Machine, table, Past, Parts, Effects.Take);
}
