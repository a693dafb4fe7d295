using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Outbox;

/// <summary>The effects that a group owes to the outside world, as a part of its replicated state; most groups never have any.</summary>
internal sealed class OutboxPart : IStatePart
{
    private readonly ArrayBufferWriter<byte> _changes = new();
    private Coordinate _at;

    /// <summary>The command whose effects were taken last, and how many they were: a transaction brings them in pieces.</summary>
    private (Coordinate Origin, EntryOrdinal Command, uint Count) _last;

    public OutboxPart()
    {
        Emitted.NextId = NextId;
        Emitted.IsPaused = queue => State.Paused.Contains(queue);
        Emitted.AwaitsRelease = queue => State.Paused.AwaitsRelease(queue);
    }

    public StatePartTag Tag => StatePartTag.Outbox;

    public OutboxState State { get; private set; } = OutboxState.Empty;

    /// <summary>Of the group as it applies entries now.</summary>
    public GroupIncarnation Incarnation { get; set; }

    /// <summary>Where a command's effects go until it is known to take effect.</summary>
    public EffectBuffer Emitted { get; } = new();

    public bool IsEmpty => State.IsUnused && State.Salt is null && State.RunSalts.IsEmpty;

    /// <summary>The entry at this place is being applied.</summary>
    public void Enter(Coordinate at)
    {
        _at = at;
        State = State.After(at.Position);
    }

    /// <summary>Takes the salt of a command, unless it is 0 or the group has one.</summary>
    public void OfferSalt(ulong salt)
    {
        if (salt != 0 && State.Salt is null)
        {
            State = State with { Salt = (_at.Index, salt) };
        }
    }

    /// <summary>Gives the effects of this entry and of later ones the salt of a leader's run.</summary>
    /// <param name="prepared">Their effects are named at their commits, by the salts of their own entries.</param>
    public void RenewSalt(ulong salt, IEnumerable<PreparedPart> prepared)
    {
        if (State.RunSalts is [.., var last] && last.Value == salt)
        {
            return;
        }

        HashSet<ulong> needed = [.. prepared.Select(part => SaltAt(part.Place.Coordinate.Index))];
        IEnumerable<(LogIndex From, ulong Value)> kept = State.RunSalts.Where(each => needed.Contains(each.Value));
        State = State with { RunSalts = [.. kept, (_at.Index, salt)] };
    }

    /// <summary>The command took effect: what it asked for is owed from now on.</summary>
    /// <param name="context">The command's, which names its effects for ever.</param>
    /// <param name="owner">The command's key; null outside of spaces.</param>
    public void TakeEmitted(in ApplyContext context, SpaceKey? owner)
    {
        uint ordinal = _last.Origin == context.Coordinate && _last.Command == context.Ordinal ? _last.Count : 0;
        foreach (EmittedEffect emitted in Emitted.Emitted)
        {
            var id = new EffectId(SaltedIncarnationAt(context.Coordinate.Index), context.Coordinate, context.Ordinal, ordinal++);
            State = State.With(new OutboundEffect(id, emitted.Destination, emitted.OrderingKey, emitted.Payload, context.Time, owner), _at);
            _changes.Write(Encoding.UTF8.GetBytes($"{id} {emitted.Destination} {emitted.OrderingKey} "));
            _changes.Write(emitted.Payload.Span);
        }

        _last = (context.Coordinate, context.Ordinal, ordinal);
        Emitted.Clear();
    }

    /// <summary>Carries the order out as far as it concerns effects that are here; returns how many those are.</summary>
    public int Obey(OutboxOrder order, in ApplyContext context)
    {
        State = State.After(order, context.Coordinate, context.Time, out int changed);
        return changed;
    }

    public void Pause(PausedQueues paused) => State = State with { Paused = paused };

    public void BeginAnew(ConfigEpoch generation) => State = State.BornAnew(generation);

    /// <summary>Effects of the entries through this index keep the name of the incarnation that applied them.</summary>
    public void Inherit(LogIndex through, GroupIncarnation former) => State = State with { Former = State.Former.Add((through, former)) };

    public IStateCapture Capture() => new Picture(State);

    public void Restore(Stream part) => State = OutboxFormat.Read(part);

    public IStateCapture? Partition(KeyRange range, ShardingKind kind)
    {
        State = State.Without(range, kind, out ImmutableArray<OutboundEffect> pending, out ImmutableArray<DeadEffect> dead);
        return pending.IsEmpty && dead.IsEmpty && State.Paused.IsEmpty ? null : new MovingPicture(pending, dead, State.Paused);
    }

    public void Absorb(Stream part)
    {
        (ImmutableArray<OutboundEffect> pending, ImmutableArray<DeadEffect> dead) = OutboxFormat.ReadMoving(part, out PausedQueues paused);
        State = State.With(pending, dead, _at) with { Paused = State.Paused.Union(paused) };
    }

    /// <summary>What was emitted. How effects end is told by commands, which the digest has.</summary>
    public void TakeChanges(IBufferWriter<byte> changes)
    {
        changes.Write(_changes.WrittenSpan);
        _changes.ResetWrittenCount();
    }

    /// <summary>The machine has taken over all effects and dead letters.</summary>
    public void Clear() => State = State.WithoutEffects();

    private EffectId NextId(ApplyContext context)
    {
        uint ordinal = _last.Origin == context.Coordinate && _last.Command == context.Ordinal ? _last.Count : 0;
        _last = (context.Coordinate, context.Ordinal, ordinal + 1);
        return new EffectId(SaltedIncarnationAt(context.Coordinate.Index), context.Coordinate, context.Ordinal, ordinal);
    }

    /// <summary>A transaction that was prepared before the salt goes without it: the cluster of a backup may have delivered its effects.</summary>
    private GroupIncarnation SaltedIncarnationAt(LogIndex entry) => new(IncarnationAt(entry).Value ^ SaltAt(entry));

    private ulong SaltAt(LogIndex entry)
    {
        for (int i = State.RunSalts.Length - 1; i >= 0; i--)
        {
            if (entry >= State.RunSalts[i].From)
            {
                return State.RunSalts[i].Value;
            }
        }

        return State.Salt is { } salt && entry >= salt.From ? salt.Value : 0;
    }

    private GroupIncarnation IncarnationAt(LogIndex entry)
    {
        foreach ((LogIndex through, GroupIncarnation former) in State.Former)
        {
            if (entry <= through)
            {
                return former;
            }
        }

        return Incarnation;
    }

    private sealed class Picture(OutboxState outbox) : IStateCapture
    {
        public void WriteTo(Stream output) => OutboxFormat.Write(outbox, output);

        public void Dispose()
        {
        }
    }

    private sealed class MovingPicture(ImmutableArray<OutboundEffect> pending, ImmutableArray<DeadEffect> dead, PausedQueues paused) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            OutboxFormat.Write(paused, output);
            OutboxFormat.Write(pending, dead, output);
        }

        public void Dispose()
        {
        }
    }
}
