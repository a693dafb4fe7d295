using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;

/// <summary>
/// The part of a replicated state that knows which keys the group owns: it turns away what belongs elsewhere, packs what is handed out and unpacks what comes
/// in. All of it happens at a place of the log, on every replica alike. Unless the <see cref="Rows"/> were copied ahead,
/// handing out and taking in cost time in proportion to the state, on the replica's loop.
/// </summary>
internal sealed class KeyDesk
{
    private static ReadOnlySpan<byte> NamesNoKey => "The command names no key, and in a sharded space every command names one."u8;

    private const ulong RecheckAfterMs = 60_000;

    private readonly StateMachineDefinition _definition;
    private readonly IPartitionedStateMachine? _machine;
    private readonly StateParts _parts;

    // Not replicated: the last answer of LossOnHandOut, which is expensive and is asked again with every retry.
    private (HandoffId Id, LogTime At, string? Loss)? _checked;

    public KeyDesk(StateMachineDefinition definition, IReplicatedStateMachine machine, StateParts parts, KeyOwnership ownership)
    {
        _definition = definition;
        _machine = machine as IPartitionedStateMachine;
        _parts = parts;
        Ownership = ownership with { HasPartitions = definition is { IsBuiltIn: true, Name: EntityEnvelope.Name } };
        StateDatabase? database = definition.DatabaseOf(machine);
        Outgoing = database is null ? new ParcelBytes() : new StoredParcel(database.Outgoing);
        Incoming = database is null ? new ParcelBytes() : new StoredParcel(database.Incoming);

        // In an ordered space the hidden rows would lie together, and a scan would have to pass all of them.
        if (machine is ICopyingMachine copying && definition.Version >= copying.CopyVersion && ownership.Kind == ShardingKind.Hash)
        {
            Rows = new RowExchange(copying, parts.Version);
        }
    }

    /// <summary>Null unless rows can be copied ahead of their parcel.</summary>
    public RowExchange? Rows { get; }

    /// <summary>Empty unless something is outgoing.</summary>
    public IParcel Outgoing { get; }

    /// <summary>As long as the ownership says.</summary>
    public IParcel Incoming { get; }

    public KeyOwnership Ownership { get; private set; }

    public long TransitBytes => Outgoing.LengthBytes + Incoming.LengthBytes;

    /// <summary>Where the owned range may be divided; null when there is no such point.</summary>
    public KeyPoint? Middle => Ownership.Owned is not { } owned ? null
        : Ownership.Kind == ShardingKind.Hash ? (owned.MiddleOfHashes() is { } hash ? KeyPoint.At(hash) : null)
        : _machine?.MiddleKey(owned) is { } key ? KeyPoint.At(key)
        : null;

    /// <summary>Why a command takes no effect here, with the result written; null when the group owns its key.</summary>
    public CommandStatus? Refuse(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (_machine is null)
        {
            // Such a machine's state is one key, as it were: whoever owns anything owns everything.
            return Ownership.Owned is null ? WrongShard(default, result) : null;
        }

        if (!_machine.TryGetKey(command, out ReadOnlySpan<byte> key))
        {
            result.Write(NamesNoKey);
            return CommandStatus.Refused;
        }

        return Ownership.Owns(key) ? null : WrongShard(key, result);
    }

    /// <summary>Whether a query may be answered from this state; if not, what the group knows was written.</summary>
    /// <param name="scope">What the asker believes the group to own; null when it did not say.</param>
    public bool Admits(ReadOnlySpan<byte> query, KeyRange? scope, IBufferWriter<byte> answer)
    {
        ReadOnlySpan<byte> key = default;
        bool owned = _machine is null ? Ownership.Owned is not null
            : _machine.TryGetQueryKey(query, out key) ? Ownership.Owns(key)
            : scope is { } believed && Ownership.Owned is { } range && believed == range;
        if (!owned)
        {
            WrongShard(key, answer);
        }

        return owned;
    }

    /// <summary>Whether the group decides about a key; the empty one stands for all where the state is not divided.</summary>
    public bool Owns(ReadOnlySpan<byte> key) => _machine is null ? Ownership.Owned is not null : Ownership.Owns(key);

    /// <summary>As <see cref="Owns"/>; if not, what the group knows of the key was written.</summary>
    public bool AdmitsKey(ReadOnlySpan<byte> key, IBufferWriter<byte> result)
    {
        bool owned = Owns(key);
        if (!owned)
        {
            WrongShard(key, result);
        }

        return owned;
    }

    /// <summary>Why the keys would not arrive whole at another shard; null if they would. Asked before the order is proposed: applying it cannot be undone.</summary>
    public string? LossOnHandOut(ReadOnlySpan<byte> payload, LogTime now)
    {
        if (_machine is null || !HandoffCodec.TryDecode(payload, out HandOut? order) || Ownership.FindGiven(order.Id) is not null)
        {
            return null;
        }

        if (_checked is not { } last || last.Id != order.Id || (last.Loss is not null && now.MillisecondsSince(last.At) > RecheckAfterMs))
        {
            _checked = (order.Id, now, _definition.Verifier.JsonLossIn(_machine) ?? DryRun(_machine, order.Range));
        }

        return _checked.Value.Loss;
    }

    /// <summary>Moves the range out of a copy of a user's machine and back in. Returns why that threw; null if it did not.</summary>
    private string? DryRun(IPartitionedStateMachine machine, KeyRange range)
    {
        if (!_definition.VerifiesSnapshots)
        {
            return null;
        }

        try
        {
            if ((MachineCopies.TryFork(_definition, machine) ?? (_definition.Verifier.Obstacle is null ? MachineCopies.Restored(_definition, machine) : null)) is IPartitionedStateMachine copy)
            {
                using CaptureScope scope = _definition.Verifier.Enter(isPart: true);
                var parcel = new ParcelBytes();
                using (IStateCapture part = copy.Partition(range, Ownership.Kind))
                {
                    using var output = new ParcelOutput(parcel);
                    ChunkWriteStream.WriteAll(new HashingWriter(output), part.WriteTo);
                }

                using Stream input = parcel.Picture().OpenRead();
                scope.Unread = new UnreadMembers(_definition.Name, _definition.DroppedMembers);
                ParcelFormat.AbsorbKeys(new HashingReader(input), copy.Absorb);
                RequireNoLoss(scope.Unread.Loss(StrictMark.OfUnknownWriter, captureAgain: null));
            }

            return null;
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            return CommandValidation.Shorten($"State machine '{_definition.Name}' cannot move the keys {range}: {fault.GetType().Name}: {fault.Message}");
        }
    }

    public HandoffAnswer Obey(HandOut order, GroupId self, ConfigEpoch at, SessionTable sessions)
    {
        HandoffVerdict verdict = Ownership.Judge(order, self, at);
        if (verdict.IsRepetition)
        {
            return Done(Ownership.FindGiven(order.Id)!.Value.Seal);
        }

        if (verdict.Refusal != HandoffRefusal.None)
        {
            return Refused(verdict);
        }

        if (_machine is null)
        {
            return NotPartitioned();
        }

        if (Rows?.ObstacleTo(order) is { } work)
        {
            return Refused(HandoffVerdict.Refused(HandoffRefusal.Busy, work));
        }

        if (_parts.Transactions.Table is { } transactions
            && !transactions.TryFree(order.Range, Ownership, sessions.Time))
        {
            return Refused(HandoffVerdict.Refused(HandoffRefusal.Busy, $"a transaction that is not decided yet holds keys of {order.Range}"));
        }

        sessions.Share(order.Version);

        // The seal covers the header, and a replay by a later build must compute the same seal.
        int machineVersion = MachineTraits.Of(_machine).Versions is null ? _definition.Version : _parts.Version.Current;
        var header = new ParcelHeader(
            order.Id, order.Space, Ownership.Kind, order.Range, order.Version, order.Taker, self, _definition.Name, machineVersion)
        {
            Copied = Rows?.Freeze(order),
        };
        using CaptureScope scope = _definition.Verifier.Enter(isPart: true);
        using IStateCapture part = _machine.Partition(order.Range, Ownership.Kind);
        using CapturedParts parts = _parts.Partition(order.Range, Ownership.Kind);
        Outgoing.Clear();
        ParcelFormat.Write(Outgoing, header, sessions.Capture(), part, parts);
        Ownership = Ownership.After(order, Outgoing.Seal);
        return Done(Outgoing.Seal);
    }

    /// <param name="isStrict">Whether the parcel must be read whole. Releases up to 0.2.0 did not ask for that, and their logs replay as they did.</param>
    /// <exception cref="InvalidDataException">The parcel is what the giver sealed, and this build cannot make sense of it.</exception>
    public HandoffAnswer Obey(TakeIn order, ReadOnlySpan<byte> piece, GroupId self, SessionTable sessions, bool isStrict)
    {
        HandoffVerdict verdict = Ownership.Judge(order, self, piece.Length);
        if (verdict.Refusal != HandoffRefusal.None)
        {
            return Refused(verdict) with { ReceivedBytes = Ownership.Incoming is { } known && known.Id == order.Id ? known.ReceivedBytes : 0 };
        }

        if (verdict.IsRepetition)
        {
            return Ownership.Incoming is { } open && open.Id == order.Id
                ? Received(open)
                : new HandoffAnswer(HandoffRefusal.None, "", order.Seal, order.Seal.LengthBytes, IsOwned: true);
        }

        if (_machine is null)
        {
            return NotPartitioned();
        }

        if (Rows is { KeepsDeparted: true })
        {
            return Refused(HandoffVerdict.Refused(HandoffRefusal.Busy, $"{Ownership.Outgoing!.Id} is not released yet"));
        }

        KeyOwnership next = Ownership.After(order, piece.Length);
        if (next.Incoming!.ReceivedBytes == piece.Length)
        {
            Incoming.Clear();
        }

        Incoming.Append(piece);
        Ownership = next;
        return next.Incoming.IsWhole ? Absorb(next.Incoming, self, sessions, isStrict) : Received(next.Incoming);
    }

    public HandoffAnswer Obey(Release order)
    {
        HandoffVerdict verdict = Ownership.Judge(order);
        if (verdict.Refusal != HandoffRefusal.None)
        {
            return Refused(verdict);
        }

        if (!verdict.IsRepetition)
        {
            Ownership = Ownership.After(order);
            Outgoing.Clear();
            Rows?.Release();
        }

        return Done(Ownership.FindGiven(order.Id)!.Value.Seal);
    }

    /// <summary>A piece of the parcel that the group keeps for a taker; false when it keeps none of that handoff.</summary>
    public bool TryReadParcel(HandoffId handoff, long offsetBytes, int maxBytes, out ReadOnlyMemory<byte> piece)
    {
        bool isKept = Ownership.Outgoing?.Id == handoff;
        piece = isKept ? Outgoing.Slice(offsetBytes, maxBytes) : default;
        return isKept;
    }

    public void DropIncoming()
    {
        Ownership = Ownership.WithoutIncoming();
        Incoming.Clear();
    }

    /// <summary>What was not read of a parcel that an earlier release logged; null if nothing.</summary>
    public string? Unread { get; private set; }

    public KeyDeskCapture Capture() => new(Ownership, Outgoing.Capture(), Incoming.Capture());

    /// <summary>The last piece has come: all of it takes effect, or none.</summary>
    private HandoffAnswer Absorb(IncomingHandoff incoming, GroupId self, SessionTable sessions, bool isStrict)
    {
        ParcelSeal seal = Incoming.Seal;
        string? defect = seal != incoming.Seal ? $"what has come is {seal}, what was sealed {incoming.Seal}" : Misdirection(incoming, self);
        if (defect is not null)
        {
            Incoming.Clear();
            Ownership = Ownership.Restarted();
            return new HandoffAnswer(
                seal != incoming.Seal ? HandoffRefusal.SealBroken : HandoffRefusal.WrongGroup, $"{defect}; the parcel must come again from its beginning",
                incoming.Seal, ReceivedBytes: 0, IsOwned: false);
        }

        if (Rows?.PrepareFor(IncomingHeader()!) == false)
        {
            DropIncoming();
            return Refused(HandoffVerdict.Refused(HandoffRefusal.RowsMissing, $"the rows of {incoming.Id} have not all been copied"));
        }

        using Stream parcel = Incoming.OpenRead();
        using CaptureScope scope = _definition.Verifier.Enter(isPart: true);
        scope.Unread = new UnreadMembers(_definition.Name, _definition.DroppedMembers);
        SessionTable brought = AbsorbWhole(parcel);
        string? loss = scope.Unread.Loss(StrictMark.OfUnknownWriter, captureAgain: null);
        RequireNoLoss(isStrict ? loss : null);
        Unread ??= loss;

        // What the giver has forgotten because of its time, a tombstone for one, must count as past here too.
        sessions.AdvanceTo(brought.Time);
        sessions.Absorb(brought);
        Incoming.Clear();
        Ownership = Ownership.Absorbed();
        (_machine as IErasingMachine)?.EraseArrived(Ownership, self, sessions.Time);
        return new HandoffAnswer(HandoffRefusal.None, "", seal, seal.LengthBytes, IsOwned: true);
    }

    /// <summary>A member that was away during the handoff may come back with an older build, which cannot read the keys.</summary>
    private SessionTable AbsorbWhole(Stream parcel)
    {
        try
        {
            return ParcelFormat.Absorb(parcel, _machine!, _parts);
        }
        catch (Exception fault) when (IncomingHeader()?.MachineVersion is { } version && version > _definition.Version)
        {
            throw new Core.InvariantViolationException(
                "EntryDecodable", $"the keys come from version {version} of state machine '{_definition.Name}', and this node has version {_definition.Version}: upgrade it ({fault.Message})");
        }
    }

    private ParcelHeader? IncomingHeader()
    {
        using Stream parcel = Incoming.OpenRead();
        return ParcelFormat.TryReadHeader(parcel, out ParcelHeader? header) ? header : null;
    }

    private void RequireNoLoss(string? loss)
    {
        if (loss is not null)
        {
            throw new InvalidDataException($"State machine '{_definition.Name}' would lose data of the keys that it takes over. {loss}");
        }
    }

    /// <summary>Why a parcel that is whole is not the one that the orders spoke of, or is meant for somebody else; null when it is right.</summary>
    private string? Misdirection(IncomingHandoff incoming, GroupId self)
    {
        using Stream parcel = Incoming.OpenRead();
        return !ParcelFormat.TryReadHeader(parcel, out ParcelHeader? header) ? "what has come is no parcel"
            : header.Id != incoming.Id || header.Range != incoming.Range || header.Version != incoming.Version || header.Giver != incoming.Giver.Group
                || header.Space != Ownership.Space || header.Kind != Ownership.Kind ? $"the parcel is of {header.Id} {header.Range} from {header.Giver}"
            : header.Taker.Group != self ? $"the parcel is for {header.Taker}"
            : null;
    }

    private CommandStatus WrongShard(ReadOnlySpan<byte> key, IBufferWriter<byte> result)
    {
        KeyWent? went = Ownership.WhereIs(key) is { } given ? new KeyWent(given.Range, given.To, given.Version) : null;
        result.Write(new WrongShard(Ownership.Owned, Ownership.Since, went).Encode());
        return CommandStatus.WrongShard;
    }

    private static HandoffAnswer Done(ParcelSeal seal) => new(HandoffRefusal.None, "", seal, 0, IsOwned: false);

    private static HandoffAnswer Received(IncomingHandoff incoming) => new(HandoffRefusal.None, "", incoming.Seal, incoming.ReceivedBytes, IsOwned: false);

    private static HandoffAnswer Refused(HandoffVerdict verdict) => new(verdict.Refusal, verdict.Reason!, default, 0, IsOwned: false);

    private HandoffAnswer NotPartitioned() => new(
        HandoffRefusal.NotPartitioned, $"state machine '{_definition.Name}' does not divide its state by keys", default, 0, IsOwned: false);
}

/// <summary>What a group owned at one moment, with the parcels on their way.</summary>
internal sealed record KeyDeskCapture(KeyOwnership Ownership, IStateCapture Outgoing, IStateCapture Incoming);
