using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.Outbox;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;

namespace ActorPhysics.Nodes.Replicas.Codecs;

/// <summary>An outbox in snapshots, and the part of one that travels in parcels: rows of outbox.proto's <c>OutboxItem</c>, each after its length.</summary>
internal static class OutboxFormat
{
    /// <summary>Writes a whole outbox; equal ones give equal bytes.</summary>
    public static void Write(OutboxState outbox, Stream output)
    {
        ArgumentNullException.ThrowIfNull(outbox);
        var header = new Protos.OutboxHeader { Next = outbox.Next, Generation = outbox.Generation.Value };
        header.Runs.Add(EvidenceMapping.ToMessages(outbox.Runs));
        header.Former.Add(outbox.Former.Select(former => new Protos.FormerIncarnation { Through = former.Through.Value, Incarnation = former.Incarnation.Value }));
        new Protos.OutboxItem { Header = header }.WriteDelimitedTo(output);
        if (outbox.Salt is { } salt)
        {
            new Protos.OutboxItem { Salt = new Protos.EffectSalt { FromIndex = salt.From.Value, Value = salt.Value } }.WriteDelimitedTo(output);
        }

        foreach ((LogIndex from, ulong value) in outbox.RunSalts)
        {
            var runSalt = new Protos.EffectSalt { FromIndex = from.Value, Value = value };
            new Protos.OutboxItem { RunSalt = runSalt }.WriteDelimitedTo(output);
        }

        Write(outbox.Paused, output);
        foreach (OwedEffect owed in outbox.Pending.Values)
        {
            new Protos.OutboxItem { Owed = OutboxMapping.ToMessage(owed) }.WriteDelimitedTo(output);
        }

        Write([], outbox.Dead.Values, output);
    }

    /// <summary>Writes what changes its group.</summary>
    public static void Write(IEnumerable<OutboundEffect> moving, IEnumerable<DeadEffect> dead, Stream output)
    {
        ArgumentNullException.ThrowIfNull(moving);
        ArgumentNullException.ThrowIfNull(dead);
        foreach (OutboundEffect effect in moving)
        {
            new Protos.OutboxItem { Moving = OutboxMapping.ToMessage(effect) }.WriteDelimitedTo(output);
        }

        foreach (DeadEffect item in dead)
        {
            new Protos.OutboxItem { Dead = OutboxMapping.ToMessage(item) }.WriteDelimitedTo(output);
        }
    }

    /// <summary>Reads a whole outbox.</summary>
    /// <exception cref="InvalidDataException">The bytes are none.</exception>
    public static OutboxState Read(Stream input)
    {
        Items items = ReadItems(input);
        if (items.Header is not { } header || items.Moving.Length > 0 || EvidenceMapping.FromMessages(header.Runs) is not { } runs)
        {
            throw new InvalidDataException("The outbox has no proper header.");
        }

        try
        {
            return OutboxState.Restore(items.Owed, items.Dead, header.Next, new ConfigEpoch(header.Generation), runs) with
            {
                Salt = items.Salt is { } salt ? (new LogIndex(salt.FromIndex), salt.Value) : null,
                RunSalts = [.. items.RunSalts.Select(each => (new LogIndex(each.FromIndex), each.Value))],
                Paused = items.Paused,
                Former = [.. header.Former.Select(former => (new LogIndex(former.Through), new GroupIncarnation(former.Incarnation)))],
            };
        }
        catch (ArgumentException fault)
        {
            throw new InvalidDataException(fault.Message, fault);
        }
    }

    /// <summary>Reads what changes its group.</summary>
    /// <exception cref="InvalidDataException">The bytes are no such part.</exception>
    public static (ImmutableArray<OutboundEffect> Moving, ImmutableArray<DeadEffect> Dead) ReadMoving(Stream input) => ReadMoving(input, out _);

    /// <summary>Writes nothing while no queue is paused, so that earlier releases can still read the outbox.</summary>
    internal static void Write(PausedQueues paused, Stream output)
    {
        if (OutboxMapping.ToMessage(paused) is { } pauses)
        {
            new Protos.OutboxItem { Paused = pauses }.WriteDelimitedTo(output);
        }

        if (OutboxMapping.HoldOf(paused) is { } hold)
        {
            new Protos.OutboxItem { Hold = hold }.WriteDelimitedTo(output);
        }
    }

    internal static (ImmutableArray<OutboundEffect> Moving, ImmutableArray<DeadEffect> Dead) ReadMoving(Stream input, out PausedQueues paused)
    {
        Items items = ReadItems(input);
        paused = items.Paused;
        return items.Header is null && items.Owed.Length == 0 ? (items.Moving, items.Dead) : throw new InvalidDataException("A whole outbox came where a part was to come.");
    }

    private static Items ReadItems(Stream input)
    {
        Protos.OutboxHeader? header = null;
        Protos.EffectSalt? salt = null;
        List<Protos.EffectSalt> runSalts = [];
        Protos.PausedQueues? paused = null;
        Protos.RewindHold? hold = null;
        ImmutableArray<OwedEffect>.Builder owed = ImmutableArray.CreateBuilder<OwedEffect>();
        ImmutableArray<DeadEffect>.Builder dead = ImmutableArray.CreateBuilder<DeadEffect>();
        ImmutableArray<OutboundEffect>.Builder moving = ImmutableArray.CreateBuilder<OutboundEffect>();
        using var buffered = new BufferedStream(input);
        try
        {
            while (ParseNext(buffered) is { } item)
            {
                switch (item.ItemCase)
                {
                    case Protos.OutboxItem.ItemOneofCase.Header when header is null:
                        header = item.Header;
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Salt when header is not null && salt is null:
                        salt = item.Salt;
                        break;
                    case Protos.OutboxItem.ItemOneofCase.RunSalt when header is not null:
                        runSalts.Add(item.RunSalt);
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Hold when hold is null:
                        hold = item.Hold;
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Paused when paused is null:
                        paused = item.Paused;
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Owed when OutboxMapping.FromMessage(item.Owed) is { } effect:
                        owed.Add(effect);
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Dead when OutboxMapping.FromMessage(item.Dead) is { } effect:
                        dead.Add(effect);
                        break;
                    case Protos.OutboxItem.ItemOneofCase.Moving when OutboxMapping.FromMessage(item.Moving) is { } effect:
                        moving.Add(effect);
                        break;
                    default:
                        throw new InvalidDataException("An item of the outbox is unknown to this build, or incomplete.");
                }
            }
        }
        catch (InvalidProtocolBufferException fault)
        {
            throw new InvalidDataException("The outbox is damaged.", fault);
        }

        PausedQueues pauses = OutboxMapping.FromMessage(paused, hold);
        return new Items(header, salt, runSalts, pauses, owed.ToImmutable(), dead.ToImmutable(), moving.ToImmutable());
    }

    /// <summary>Null at the end. The parser's own method does not tell an end from an empty message.</summary>
    private static Protos.OutboxItem? ParseNext(Stream input)
    {
        uint length = 0;
        for (int shift = 0; ; shift += 7)
        {
            int next = input.ReadByte();
            if (next < 0 && shift == 0)
            {
                return null;
            }

            if (next < 0 || shift > 28)
            {
                throw new InvalidDataException("The outbox ends in the middle of an item.");
            }

            length |= (uint)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                break;
            }
        }

        if (length > int.MaxValue)
        {
            throw new InvalidDataException("An item of the outbox has an impossible length.");
        }

        using var whole = new MemoryStream();
        byte[] piece = new byte[Math.Min(length, 64 * 1024)];
        for (int left = (int)length; left > 0;)
        {
            int read = input.Read(piece, 0, Math.Min(left, piece.Length));
            if (read == 0)
            {
                throw new InvalidDataException("The outbox ends in the middle of an item.");
            }

            whole.Write(piece, 0, read);
            left -= read;
        }

        return Protos.OutboxItem.Parser.ParseFrom(whole.GetBuffer().AsSpan(0, (int)length));
    }

    private readonly record struct Items(
        Protos.OutboxHeader? Header,
        Protos.EffectSalt? Salt,
        List<Protos.EffectSalt> RunSalts,
        PausedQueues Paused,
        ImmutableArray<OwedEffect> Owed,
        ImmutableArray<DeadEffect> Dead,
        ImmutableArray<OutboundEffect> Moving);
}
