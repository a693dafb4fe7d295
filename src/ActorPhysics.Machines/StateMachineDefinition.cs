using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Inspection;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>
/// A named kind of state machine and how to make a fresh one. The name is part of every snapshot: a group never changes it.
/// </summary>
public sealed class StateMachineDefinition
{
    private readonly Func<IReplicatedStateMachine> _create;
    private readonly Lazy<bool> _isPartitioned;
    private readonly Lazy<IConsumedMachine?> _consumed;
    private readonly Lazy<SnapshotVerifier> _verifier;

    /// <param name="name">1 to 64 of a-z, 0-9, '-' and '.', beginning with a letter.</param>
    /// <param name="version">Of the state's format, from 1. A snapshot of a later version is refused by an earlier build.</param>
    /// <param name="create">Makes an instance in its initial state, the same each time.</param>
    /// <exception cref="ArgumentException">The name or the version is not of that form.</exception>
    public StateMachineDefinition(string name, int version, Func<IReplicatedStateMachine> create)
    {
        if (!IsName(name))
        {
            throw new ArgumentException($"'{name}' is no state machine's name: 1 to 64 of a-z, 0-9, '-' and '.', beginning with a letter.", nameof(name));
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        Name = name;
        Version = version;
        _create = create;
        FactoryToInspect = create;
        _isPartitioned = new Lazy<bool>(() => Create() is IPartitionedStateMachine);
        _consumed = new Lazy<IConsumedMachine?>(() => create() as IConsumedMachine);
        _verifier = new Lazy<SnapshotVerifier>(() => new SnapshotVerifier(
            name, create, VerifiesSnapshots, VerifiesSnapshots && FactoryToInspect is { } factory ? InstanceIsolation.ObstacleIn(factory) : null)
        { ChecksFields = VerifiesSnapshots || CreateOnStore is not null });
    }

    public string Name { get; }
    public int Version { get; }

    /// <summary>Whether its state is divided by keys, so that a space of it may have more than one shard.</summary>
    public bool IsPartitioned => _isPartitioned.Value;

    /// <summary>
    /// Whether each snapshot is verified before the log is trimmed behind it. It is restored into a second instance, unless instances may share state
    /// (docs/reference/serialization.md).
    /// </summary>
    public bool VerifiesSnapshots { get; init; } = true;

    /// <summary>The member of a command, result, query or answer that cannot round-trip, with the remedy; null if there is none.</summary>
    internal string? PayloadProblem { get; init; }

    /// <summary>As <see cref="PayloadProblem"/>, for a change of a value that the program expects.</summary>
    internal string? PayloadWarning { get; init; }

    /// <summary>The user's own factory; null if the user vouches that its instances are independent.</summary>
    internal Delegate? FactoryToInspect { get; init; }

    /// <summary>The paths of stored members that an operator has given up.</summary>
    internal IReadOnlyList<string> DroppedMembers { get; private set; } = [];

    /// <summary>Whether it ships with ActorPhysics, so that no deployment of an application changes it.</summary>
    internal bool IsBuiltIn { get; init; }

    /// <summary>Whether an application's machine may take its name, under which earlier releases stored it.</summary>
    internal bool IsReplaceable { get; init; }

    /// <summary>Null unless the machine is built in, and has consumers. To a user's machine the same bytes could mean anything.</summary>
    internal IConsumedMachine? Consumed => IsBuiltIn ? _consumed.Value : null;

    [Experimental("APINTERNAL")]
    public SnapshotVerifier Verifier => _verifier.Value;

    [Experimental("APINTERNAL")]
    public ForkCheck Forks { get; } = new();

    /// <summary>Makes an instance on a store; null for a machine that cannot run on disk.</summary>
    internal Func<StateStore, IReplicatedStateMachine>? CreateOnStore { get; init; }

    /// <summary>Where the states of this machine are; null if in memory.</summary>
    internal IStateHome? Home { get; private init; }

    /// <summary>What a replica records of its machine.</summary>
    internal string NameWithStorage => new MachineName(Name, Home is null ? StateStorage.Memory : StateStorage.Disk).ToString();

    /// <summary>Defines a machine that keeps all its state in a <see cref="StateStore"/>, so that its groups may have <c>storage = disk</c>.</summary>
    /// <param name="create">
    /// Makes an instance on a store, which may have entries already. The instance's <c>Capture</c> and <c>Restore</c> must be those of the store.
    /// </param>
    public static StateMachineDefinition OnStore(string name, int version, Func<StateStore, IReplicatedStateMachine> create)
    {
        ArgumentNullException.ThrowIfNull(create);
        return new(name, version, () => create(new StateStore())) { CreateOnStore = create, VerifiesSnapshots = false };
    }

    public IReplicatedStateMachine Create() => _verifier.IsValueCreated ? Verifier.Create() : _create();

    /// <summary>Why a group of this machine cannot be born with these keys; null when it can.</summary>
    public string? ComplaintAbout(KeysAtBirth keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return IsPartitioned || keys.Range == KeyRange.All ? null
            : $"state machine '{Name}' does not divide its state by keys: a space of it has one shard, which is never split. "
                + $"To be sharded it implements {nameof(IPartitionedStateMachine)}, a typed one IPartitioned";
    }

    /// <summary>
    /// Checks that the machine's JSON types can round-trip, and that its initial state comes back from a capture. For tests; hosts check this when a replica starts.
    /// </summary>
    /// <exception cref="InvalidOperationException">Says what went wrong.</exception>
    public void RequireRestorable()
    {
        var verifier = new SnapshotVerifier(Name, _create, triesInitialState: true, obstacle: null);
        if (TypeProblem(verifier) is { } problem)
        {
            throw new InvalidOperationException(problem, new NotSupportedException(problem));
        }

        // Unread bytes alone pass here: the state did come back, and the first snapshot reports them.
        if (verifier.InitialFault is { Message: not SnapshotVerifier.LeftUnread } fault)
        {
            throw new InvalidOperationException(Describe(fault), fault);
        }
    }

    /// <summary>A warning for a replica that starts; null if there is nothing to warn of.</summary>
    /// <param name="hasData">Whether the group has data already, here or elsewhere. Such a group is never refused.</param>
    /// <exception cref="NotSupportedException">A type cannot round-trip, and the group is new.</exception>
    internal string? CheckAtStart(bool hasData)
    {
        if (TypeProblem(Verifier) is { } problem)
        {
            return hasData ? $"{problem} The group has data already, so it starts." : throw new NotSupportedException(problem);
        }

        string?[] warnings =
        [
            Verifier.InitialFault is { } fault ? $"{Describe(fault)} The log is not trimmed until a snapshot restores." : null,
            Verifier.Obstacle is { } obstacle
                ? $"Restore of state machine '{Name}' is not verified, because {obstacle}. If its instances are independent and capture equal bytes, "
                    + $"call {nameof(StateMachineRegistry.WithSnapshotVerification)}."
                : null,
            PayloadWarning,
        ];
        return string.Join(' ', warnings.OfType<string>()) is { Length: > 0 } all ? all : null;
    }

    /// <summary>As <see cref="OnStore"/>, for a built-in machine that came after the first release.</summary>
    internal static StateMachineDefinition BuiltInOnStore(
        string name, int version, Func<StateStore, IReplicatedStateMachine> create) =>
        new(name, version, () => create(new StateStore()))
        {
            CreateOnStore = create,
            VerifiesSnapshots = false,
            IsBuiltIn = true,
            IsReplaceable = true,
        };

    internal StateMachineDefinition WithVerification(bool isOn) => new(Name, Version, _create)
    {
        PayloadProblem = PayloadProblem,
        PayloadWarning = PayloadWarning,
        VerifiesSnapshots = isOn,
        FactoryToInspect = null,
        CreateOnStore = CreateOnStore,
        IsBuiltIn = IsBuiltIn,
    };

    /// <summary>Why the machine cannot keep its state on disk; null if it can.</summary>
    internal string? ObstacleToDisk()
    {
        if (CreateOnStore is null)
        {
            return $"state machine '{Name}' does not keep its state in a {nameof(StateStore)}";
        }

        using IStateCapture capture = CreateOnStore(new StateStore()).Capture();
        return capture is IStoreCapture ? null : $"Capture of state machine '{Name}' does not return its store's capture, and state outside the store would be lost";
    }

    internal StateMachineDefinition OnDisk(IStateHome disk) => new(Name, Version, _create)
    {
        PayloadProblem = PayloadProblem,
        PayloadWarning = PayloadWarning,
        VerifiesSnapshots = false,
        CreateOnStore = CreateOnStore,
        IsBuiltIn = IsBuiltIn,
        Home = disk,
    };

    internal StateMachineDefinition Dropping(IReadOnlyList<string> members)
    {
        var copy = (StateMachineDefinition)MemberwiseClone();
        copy.DroppedMembers = members;
        return copy;
    }

    private string? TypeProblem(SnapshotVerifier verifier) =>
        (PayloadProblem ?? verifier.Problem) is { } problem ? $"State machine '{Name}' would lose data: {problem}" : null;

    private string Describe(Exception initialFault) => $"State machine '{Name}' cannot capture and restore its initial state: {initialFault.Message}";

    private static bool IsName(string name) =>
        name.Length is >= 1 and <= 64 && char.IsAsciiLetterLower(name[0])
        && name.AsSpan().IndexOfAnyExcept(NameCharacters) < 0;

    private static readonly System.Buffers.SearchValues<char> NameCharacters =
        System.Buffers.SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789-.");
}
