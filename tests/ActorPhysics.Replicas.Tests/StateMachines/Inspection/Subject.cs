using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Replicas.Tests.StateMachines.Inspection;

internal sealed record Pay(string Key, long Cents);

internal sealed record Ask(string Key);

/// <summary>A small machine of a test. A negative result aborts a transaction.</summary>
internal abstract class Machine : StateMachine<Pay, long, Ask, long>
{
    public string? ObjectionIn(long result) => result < 0 ? $"{GetType().Name} refuses" : null;
}

/// <summary>One replica of a <see cref="Machine"/>.</summary>
internal sealed class Subject
{
    private Subject(StateMachineRegistry registry) => Replica = new TransactionReplica(1, machine: registry.Find("subject", keys: null, out _));

    public TransactionReplica Replica { get; }

    public ReplicatedState State => Replica.Shard.State;

    /// <param name="isVerified">False: as when a machine is built by a service provider, no second instance may be restored.</param>
    public static Subject Of(Type type, bool isVerified = true)
    {
        StateMachineRegistry registry = new StateMachineRegistry().Add("subject", () => (Machine)Activator.CreateInstance(type, nonPublic: true)!);
        return new Subject(isVerified ? registry.WithSnapshotVerification("subject") : registry);
    }

    public static Subject OnStore(Func<StateStore, Machine> create) => new(new StateMachineRegistry().AddOnStore("subject", create));

    public static byte[] Bytes<T>(T payload) => JsonSerializer.SerializeToUtf8Bytes(payload, JsonPayload.Strict);

    public Subject Pay(string key, long cents)
    {
        Assert.Equal(Protocol.Sessions.CommandStatus.Applied, Replica.Plain(Bytes(new Pay(key, cents))).Status);
        return this;
    }

    public string Ask(string key) => Encoding.UTF8.GetString(Replica.Ask(Bytes(new Ask(key))).Answer);

    /// <summary>Why no snapshot is stored; null if one is.</summary>
    public string? SnapshotRefusal()
    {
        using ReplicatedStateCapture capture = State.Capture(default);
        return Record.Exception(capture.PrepareVerification()) is { } fault ? Assert.IsType<UnrestorableStateException>(fault).Message : null;
    }
}
