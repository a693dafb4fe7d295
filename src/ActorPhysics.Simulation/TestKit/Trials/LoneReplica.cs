using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Simulation.TestKit.Trials;

/// <summary>The shipped replicated state without a cluster around it: each command becomes the next entry.</summary>
internal sealed class LoneReplica(ReplicatedState state)
{
    public LoneReplica(StateMachineDefinition definition, ulong group = 1, KeysAtBirth? keys = null)
        : this(new ReplicatedState(definition, new GroupId(group), SessionLimits.Default, keys))
    {
    }

    public ReplicatedState State => state;

    public BareMachine Bare => new(state.Definition, state.Machine);

    /// <summary>The keys that it owns; only for a shard that has some.</summary>
    public KeyRange Owned => state.Ownership!.Owned!.Value;

    private Coordinate Next => new(state.Applied.Group, ConfigEpoch.Founding, new LeaderEpoch(1), state.Applied.Index.Next);

    /// <exception cref="InvalidDataException">A node would refuse the snapshot, or warn of it.</exception>
    public static LoneReplica Restore(StateMachineDefinition definition, byte[] snapshot)
    {
        using var input = new MemoryStream(snapshot);
        var restored = ReplicatedState.Restore(definition, input, out _);
        return restored.RestoreWarning is { } warning ? throw new InvalidDataException($"The snapshot {warning}") : new LoneReplica(restored);
    }

    /// <summary>Raises the version if the step needs that, and returns the context that the next entry gives its command.</summary>
    public ApplyContext Prepare(ScriptStep step)
    {
        if (step.Version > state.MachineVersion)
        {
            byte[] version = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(version, step.Version);
            Apply(CommandKind.RaiseVersion, version, step.Time);
        }

        return new ApplyContext(Next, EntryOrdinal.First, step.Time) { MachineVersion = step.Version };
    }

    public TrialOutcome Apply(ScriptStep step)
    {
        Prepare(step);
        return Apply(CommandKind.User, step.Payload, step.Time);
    }

    public TrialOutcome Apply(CommandKind kind, byte[] payload, LogTime time)
    {
        var batch = new CommandBatchWriter();
        batch.Add(new CommandView { Kind = kind, Payload = payload, IsValidated = CommandValidation.HasPayloads(kind) });
        using var results = new AppliedBatch();
        ulong firstEffect = state.Outbox.Next;
        state.ApplyCommands(Next, time, batch.Take(), results);
        AppliedCommand applied = results[EntryOrdinal.First];
        return new TrialOutcome(
            applied.Status,
            applied.Status == CommandStatus.ResultTooLarge ? [] : applied.Result.ToArray(),
            [.. state.Outbox.Pending.Values.Where(owed => owed.Number >= firstEffect).Select(owed => new EmittedEffect(owed.Effect.Destination, owed.Effect.OrderingKey, owed.Effect.Payload))]);
    }

    /// <summary>Answers a query as a node does, and says what the node's own check saw it change; null if nothing.</summary>
    public string? MistakeOf(DrawnOperation query)
    {
        using var answer = new PooledBuffer();
        state.Query(query.Payload, scope: null, answer);
        return state.Queries.Mistake;
    }

    /// <summary>Why a leader would not log the command; null if it would.</summary>
    public string? Refuse(CommandKind kind, byte[] payload)
    {
        var command = new CommandView { Kind = kind, Payload = payload };
        return state.Commands.Validate(command) ?? state.Commands.DryRun(command, out _);
    }

    /// <summary>A snapshot, verified as a node verifies it.</summary>
    public byte[] Snapshot()
    {
        using ReplicatedStateCapture capture = state.Capture(default);
        capture.PrepareVerification()();
        using var bytes = new MemoryStream();
        capture.WriteTo(bytes);
        return bytes.ToArray();
    }
}
