using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>The keys that a part names: those of its commands, and those that it only looks at. No key is twice among them.</summary>
internal readonly record struct PartKeys(ImmutableArray<SpaceKey> Written, ImmutableArray<SpaceKey> Read)
{
    /// <summary>The adds on those written keys that it shares, sorted by key.</summary>
    public ImmutableArray<SharedAdd> Shared { get; init; } = [];

    /// <summary>The scopes of the written keys, sorted. See <see cref="ITransactionalStateMachine.ScopeOf"/>.</summary>
    public ImmutableArray<SpaceKey> Entered { get; init; } = [];

    public SharedAdd? AddOn(SpaceKey key) => SharedAdd.Find(Shared.AsSpan(), key);
}

/// <summary>Why a part cannot take effect, for good: with the machine's words where it has any.</summary>
internal sealed record PartComplaint(AbortReason Reason, string Detail);

/// <summary>Notes what a command that took effect asked of the outside world; it stands in the context's buffer.</summary>
internal delegate void EffectsTaker(in ApplyContext context, ReadOnlySpan<byte> command);

/// <summary>Asks the state machine about a part of a transaction: which keys it names, whether its checks hold, what its commands result in.</summary>
internal sealed class PartJudge(StateMachineDefinition definition, IReplicatedStateMachine machine, EffectsTaker takeEffects)
{
    private const int LongestDetail = 1024;

    private readonly IPartitionedStateMachine? _partitioned = machine as IPartitionedStateMachine;
    private readonly ITransactionalStateMachine? _transactional = machine as ITransactionalStateMachine;
    private readonly ArrayBufferWriter<byte> _room = new();

    /// <summary>Whether the machine's state is divided by keys.</summary>
    public bool IsDivided => _partitioned is not null;

    /// <summary>The key that a command names, the empty one where the state is not divided by keys; false when it names none.</summary>
    public bool TryGetKey(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> key)
    {
        key = default;
        return _partitioned is null || _partitioned.TryGetKey(command, out key);
    }

    /// <summary>As <see cref="TryGetKey"/>, for a query.</summary>
    public bool TryGetQueryKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key)
    {
        key = default;
        return _partitioned is null || _partitioned.TryGetQueryKey(query, out key);
    }

    /// <summary>The only key on which a query's answer depends; false if there are several.</summary>
    public bool TryGetReadKey(ReadOnlySpan<byte> query, out ReadOnlySpan<byte> key) =>
        TryGetQueryKey(query, out key) && !IsScope(key);

    /// <inheritdoc cref="ITransactionalStateMachine.ScopeOf"/>
    public ReadOnlySpan<byte> ScopeOf(ReadOnlySpan<byte> key) =>
        _transactional is null ? [] : _transactional.ScopeOf(key);

    public bool IsScope(ReadOnlySpan<byte> key) => !key.IsEmpty && ScopeOf(key).Length == key.Length;

    public ImmutableArray<SpaceKey> ScopesOf(ImmutableArray<SpaceKey> sortedKeys)
    {
        ImmutableArray<SpaceKey> scopes = [];
        foreach (SpaceKey key in sortedKeys)
        {
            ReadOnlySpan<byte> scope = ScopeOf(key.Bytes);
            if (!scope.IsEmpty && (scopes.IsEmpty || scopes[^1].CompareTo(scope) != 0))
            {
                scopes = scopes.Add(new SpaceKey([.. scope]));
            }
        }

        return scopes;
    }

    /// <summary>Whether the answer to a query without a key may depend on this one.</summary>
    public bool MayRead(ReadOnlySpan<byte> query, ReadOnlySpan<byte> key) => _transactional is null || _transactional.MayRead(query, key);

    /// <summary>Finds the keys of a part; a complaint when a command or check names none.</summary>
    public PartComplaint? FindKeys(PartOrder order, out PartKeys keys, bool sharesKeys = false)
    {
        var written = new SpaceKey[order.Commands.Length];
        var read = new SpaceKey[order.Checks.Length];
        keys = default;
        for (int i = 0; i < written.Length; i++)
        {
            if (!TryGetKey(order.Commands[i].Span, out ReadOnlySpan<byte> key))
            {
                return new PartComplaint(AbortReason.Refused, "A command of the transaction names no key.");
            }

            written[i] = new SpaceKey([.. key]);
        }

        for (int i = 0; i < read.Length; i++)
        {
            if (!TryGetQueryKey(order.Checks[i].Query.Span, out ReadOnlySpan<byte> key))
            {
                return new PartComplaint(AbortReason.Refused, "A check of the transaction names no key: what is read about many keys cannot be held.");
            }

            read[i] = new SpaceKey([.. key]);
        }

        ImmutableArray<SharedAdd> shared = sharesKeys && machine is IKeySharingMachine sharing ? sharing.SharedAddsOf(order, written, read) : [];
        ImmutableArray<SpaceKey> changed = Distinct(written);
        keys = new PartKeys(changed, read.Length == 0 ? [] : Without(changed, Distinct(read)))
        {
            Shared = shared,
            Entered = ScopesOf(changed),
        };
        return null;
    }

    /// <summary>Whether an add may join those that share its key.</summary>
    public bool Fits(SharedAdd add, IList<SharedAdd> others) =>
        ((IKeySharingMachine)machine).NumberAt(add.Key.Bytes) is { } value && SharedAdd.AllFit(value, [add, .. others]);

    private static ImmutableArray<SpaceKey> Without(ImmutableArray<SpaceKey> changed, ImmutableArray<SpaceKey> keys) => keys.RemoveAll(key => changed.BinarySearch(key) >= 0);

    /// <summary>Sorts the keys, which it takes over, and leaves out repeated ones.</summary>
    private static ImmutableArray<SpaceKey> Distinct(SpaceKey[] keys)
    {
        Array.Sort(keys);
        int kept = 0;
        for (int i = 0; i < keys.Length; i++)
        {
            if (i == 0 || keys[i] != keys[kept - 1])
            {
                keys[kept++] = keys[i];
            }
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(kept == keys.Length ? keys : keys[..kept]);
    }

    /// <summary>Whether everything that the transaction has read is still so; a complaint when it is not.</summary>
    public PartComplaint? Check(PartOrder order)
    {
        foreach (TransactionCheck check in order.Checks)
        {
            _room.ResetWrittenCount();
            if (machine.Query(check.Query.Span, _room) != MachineOutcome.Done)
            {
                return new PartComplaint(AbortReason.Refused, Words());
            }

            if (!AnswerDigest.Matches(check.Expected.Span, _room.WrittenSpan))
            {
                TryGetQueryKey(check.Query.Span, out ReadOnlySpan<byte> key);
                return new PartComplaint(AbortReason.Conflict, $"{new SpaceKey([.. key])} is not what the transaction has read");
            }
        }

        return null;
    }

    /// <summary>Makes the copy on which the part would be tried, and throws what that throws.</summary>
    public void RequireCopy(PartOrder order)
    {
        if (FindKeys(order, out PartKeys keys) is null && !TryRemember(keys.Written, out _))
        {
            _ = Fork();
        }
    }

    /// <summary>What the commands would result in, or the first complaint; the machine stays as it is.</summary>
    public PartComplaint? Try(in ApplyContext context, PartOrder order, PartKeys keys, out ImmutableArray<ReadOnlyMemory<byte>> results)
    {
        results = [];
        if (order.Commands.Length == 0 || TryForesee(context, order, keys, out results))
        {
            return null;
        }

        ApplyContext trial = context with { Effects = null };
        if (!TryRemember(keys.Written, out object?[] held))
        {
            return Apply(Fork(), trial, order.Commands, out results);
        }

        PartComplaint? complaint = Apply(machine, trial, order.Commands, out results);
        PutBack(keys.Written, held);
        return complaint;
    }

    /// <summary>Carries all commands out; after a complaint the machine is as it was.</summary>
    public PartComplaint? Apply(in ApplyContext context, PartOrder order, PartKeys keys, out ImmutableArray<ReadOnlyMemory<byte>> results)
    {
        // One command that is refused or objected to has changed nothing.
        if (order.Commands.Length > 1 && TryRemember(keys.Written, out object?[] held))
        {
            PartComplaint? complaint = Apply(machine, context, order.Commands, out results);
            if (complaint is not null)
            {
                PutBack(keys.Written, held);
            }

            return complaint;
        }

        if (order.Commands.Length > 1 && !TryForesee(context, order, keys, out _)
            && Apply(Fork(), context with { Effects = null }, order.Commands, out results) is { } refused)
        {
            return refused;
        }

        PartComplaint? objection = Apply(context, order.Commands, out results);
        Invariant.Require(objection is null || order.Commands.Length == 1, "TransactionAtomicity", (order.Id, objection), static x =>
            $"{x.Id} was tried and found good, and is refused when it takes effect: {x.objection?.Detail}");
        return objection;
    }

    /// <summary>Carries the commands out. After a complaint the machine is as it was only if there is a single command.</summary>
    public PartComplaint? Apply(in ApplyContext context, ImmutableArray<ReadOnlyMemory<byte>> commands, out ImmutableArray<ReadOnlyMemory<byte>> results) =>
        Apply(machine, context, commands, out results);

    /// <summary>As the other, on a copy of the machine; there the context takes no effects.</summary>
    /// <param name="contexts">One for each command, if they differ.</param>
    public PartComplaint? Apply(
        IReplicatedStateMachine target, in ApplyContext context, ImmutableArray<ReadOnlyMemory<byte>> commands, out ImmutableArray<ReadOnlyMemory<byte>> results,
        ReadOnlySpan<ApplyContext> contexts = default)
    {
        var told = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(commands.Length);
        List<(ReadOnlyMemory<byte> Command, EmittedEffect[] Effects)>? emitted = null;
        results = [];
        int bytes = 0;
        foreach (ReadOnlyMemory<byte> command in commands)
        {
            if (Run(target, contexts.IsEmpty ? context : contexts[told.Count], command.Span, out string? objection) != MachineOutcome.Done)
            {
                context.Effects?.Clear();
                return new PartComplaint(AbortReason.Refused, Words());
            }

            if (objection is not null)
            {
                context.Effects?.Clear();
                return new PartComplaint(AbortReason.Precondition, objection.Length <= LongestDetail ? objection : objection[..LongestDetail]);
            }

            if (context.Effects is { Emitted.Count: > 0 } effects)
            {
                (emitted ??= []).Add((command, [.. effects.Emitted]));
                effects.Clear();
            }

            // Results are kept until the horizon. What is too large to be kept is left out: the command is carried out all the same.
            bool isKept = bytes + _room.WrittenCount <= TransactionLimits.MaxResultBytes;
            bytes += isKept ? _room.WrittenCount : 0;
            told.Add(isKept ? _room.WrittenSpan.ToArray() : default);
        }

        // Only now: a later command might have been objected to.
        foreach ((ReadOnlyMemory<byte> command, EmittedEffect[] effects) in emitted ?? [])
        {
            Array.ForEach(effects, context.Effects!.Add);
            takeEffects(context, command.Span);
            context.Effects.Clear();
        }

        results = told.MoveToImmutable();
        return null;
    }

    private bool TryForesee(
        in ApplyContext context, PartOrder order, PartKeys keys, out ImmutableArray<ReadOnlyMemory<byte>> results)
    {
        results = [];
        if (_transactional is null || keys.Written.Length != order.Commands.Length)
        {
            return false;
        }

        var foreseen = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(order.Commands.Length);
        int bytes = 0;
        foreach (ReadOnlyMemory<byte> command in order.Commands)
        {
            if (_transactional.ForeseeResult(context.For(machine), command.Span) is not { } result
                || (bytes += result.Length) > TransactionLimits.MaxResultBytes)
            {
                return false;
            }

            foreseen.Add(result);
        }

        results = foreseen.MoveToImmutable();
        return true;
    }

    private bool TryRemember(ImmutableArray<SpaceKey> keys, out object?[] held)
    {
        held = new object?[keys.Length];
        for (int i = 0; i < keys.Length; i++)
        {
            if (_transactional is null || !_transactional.TryRemember(keys[i].Bytes, out held[i]))
            {
                return false;
            }
        }

        return true;
    }

    private void PutBack(ImmutableArray<SpaceKey> keys, object?[] held)
    {
        for (int i = 0; i < held.Length; i++)
        {
            _transactional!.PutBack(keys[i].Bytes, held[i]);
        }
    }

    private IReplicatedStateMachine Fork() => MachineCopies.TryFork(definition, machine) ?? definition.ForkOnDisk(machine) ?? MachineCopies.Restored(definition, machine);

    /// <summary>Leaves the result in the room; nothing if it cannot be encoded.</summary>
    private MachineOutcome Run(IReplicatedStateMachine target, in ApplyContext context, ReadOnlySpan<byte> command, out string? objection)
    {
        _room.ResetWrittenCount();
        MachineOutcome outcome;
        try
        {
            outcome = target.Apply(context.For(target), command, _room);
        }
        catch (UnencodableResultException lost)
        {
            _room.ResetWrittenCount();
            objection = lost.FindObjection();
            return MachineOutcome.Done;
        }

        objection = outcome == MachineOutcome.Done ? _transactional?.ObjectionIn(command, _room.WrittenSpan) : null;
        return outcome;
    }

    private string Words() => Encoding.UTF8.GetString(_room.WrittenSpan[..Math.Min(_room.WrittenCount, LongestDetail)]);
}
