using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Serialization.Inspection;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>The state machines that the settings can name. Register them before the node starts.</summary>
public sealed class StateMachineRegistry
{
    private readonly SortedDictionary<string, StateMachineDefinition> _byName = new(StringComparer.Ordinal);

    /// <summary>In ordinal order.</summary>
    public IReadOnlyCollection<string> Names => _byName.Keys;

    /// <summary>The replicated types of causal spaces.</summary>
    public CrdtRegistry Crdts { get; } = new();

    /// <exception cref="ArgumentException">The name is taken.</exception>
    public StateMachineRegistry Add(StateMachineDefinition definition)
    {
        if (_byName.GetValueOrDefault(definition.Name) is { IsReplaceable: true })
        {
            _byName.Remove(definition.Name);
        }

        if (!_byName.TryAdd(definition.Name, definition))
        {
            throw new ArgumentException($"A state machine named '{definition.Name}' is registered already.", nameof(definition));
        }

        return this;
    }

    /// <summary>
    /// Registers a typed machine whose payloads are JSON, unless <paramref name="codecs"/> says otherwise. If it implements
    /// <see cref="IPartitioned{TCommand,TQuery}"/>, spaces of it may have many shards.
    /// </summary>
    public StateMachineRegistry Add<TCommand, TResult, TQuery, TAnswer>(
        string name,
        Func<StateMachine<TCommand, TResult, TQuery, TAnswer>> create,
        StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null,
        int version = 1) => AddTyped(name, create, onStore: null, codecs, version);

    /// <summary>Registers a typed machine that keeps all its state in a store. See <see cref="StateMachineDefinition.OnStore"/>.</summary>
    public StateMachineRegistry AddOnStore<TCommand, TResult, TQuery, TAnswer>(
        string name,
        Func<StateStore, StateMachine<TCommand, TResult, TQuery, TAnswer>> create,
        StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null,
        int version = 1)
    {
        ArgumentNullException.ThrowIfNull(create);
        return AddTyped(name, () => create(new StateStore()), create, codecs, version);
    }

    private StateMachineRegistry AddTyped<TCommand, TResult, TQuery, TAnswer>(
        string name,
        Func<StateMachine<TCommand, TResult, TQuery, TAnswer>> create,
        Func<StateStore, StateMachine<TCommand, TResult, TQuery, TAnswer>>? onStore,
        StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs,
        int version)
    {
        codecs ??= StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>.Json;
        codecs = codecs with { Result = ForReplies(codecs.Result), Answer = ForReplies(codecs.Answer) };

        // A machine without queries may name object as their type.
        string? untyped = UntypedIn(codecs.Command) ?? UntypedIn(codecs.Result)
            ?? (typeof(TQuery) == typeof(object) && typeof(TAnswer) == typeof(object) ? null : UntypedIn(codecs.Query) ?? UntypedIn(codecs.Answer));
        return Add(new StateMachineDefinition(name, version, () => Wrap(create(), codecs))
        {
            PayloadProblem = ProblemOf(codecs.Command) ?? ProblemOf(codecs.Result) ?? ProblemOf(codecs.Query) ?? ProblemOf(codecs.Answer)
                ?? (untyped is null || MachineCode.ExpectsJsonElement((Delegate?)onStore ?? create, typeof(TCommand)) ? null : untyped),
            PayloadWarning = untyped ?? UntypedIn(codecs.Query) ?? (codecs.Command as ICodecWarning)?.Warning,
            FactoryToInspect = create,
            CreateOnStore = onStore is null ? null : store => Wrap(onStore(store), codecs),
        });
    }

    /// <summary>Turns <see cref="StateMachineDefinition.VerifiesSnapshots"/> off for a registered machine.</summary>
    /// <exception cref="ArgumentException">No machine has that name.</exception>
    public StateMachineRegistry WithoutSnapshotVerification(string name) => SetVerification(name, isOn: false);

    /// <summary>Declares that the instances of a registered machine share no state, so that its snapshots are restored into a second one whatever its code looks like.</summary>
    /// <exception cref="ArgumentException">No machine has that name.</exception>
    public StateMachineRegistry WithSnapshotVerification(string name) => SetVerification(name, isOn: true);

    private StateMachineRegistry SetVerification(string name, bool isOn)
    {
        _byName[name] = Find(name, keys: null, out string? complaint)?.WithVerification(isOn) ?? throw new ArgumentException(complaint, nameof(name));
        return this;
    }

    private static ICommandCodec<T> ForReplies<T>(ICommandCodec<T> codec) =>
        codec is JsonCommandCodec<T> own ? new JsonCommandCodec<T>(own.Json.ForReplies()) : codec;

    private static string? ProblemOf<T>(ICommandCodec<T> codec) => (codec as JsonCommandCodec<T>)?.Json.Problem;

    private static string? UntypedIn<T>(ICommandCodec<T> codec) => (codec as JsonCommandCodec<T>)?.Json.UntypedMember;

    private static IReplicatedStateMachine Wrap<TCommand, TResult, TQuery, TAnswer>(
        StateMachine<TCommand, TResult, TQuery, TAnswer> machine, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer> codecs) =>
        machine is IPartitioned<TCommand, TQuery> partitioned
            ? new PartitionedTypedStateMachine<TCommand, TResult, TQuery, TAnswer>(machine, partitioned, codecs)
            : new TypedStateMachine<TCommand, TResult, TQuery, TAnswer>(machine, codecs);

    /// <summary>Finds the machine for a group, or returns null if this node cannot run it.</summary>
    /// <param name="keys">The group's initial keys; null outside a space.</param>
    /// <param name="complaint">The reason for a null result.</param>
    public StateMachineDefinition? Find(string name, KeysAtBirth? keys, out string? complaint)
    {
        if (!TryGet(name, out StateMachineDefinition? definition))
        {
            complaint = $"the state machine '{name}' is not registered; registered are: {string.Join(", ", Names)}";
            return null;
        }

        complaint = keys is null ? null : definition.ComplaintAbout(keys);
        return complaint is null ? definition : null;
    }

    public bool TryGet(string name, [NotNullWhen(true)] out StateMachineDefinition? definition) => _byName.TryGetValue(name, out definition);
}
