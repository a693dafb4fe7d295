using System.Buffers;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.StateMachines.Outbox;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Parts;

/// <summary>
/// The optional parts of a replicated state. In snapshots and parcels alike:
/// <code>
/// parts := part*  u32 0
/// part  := u32 tag  chunk*  u32 0
/// </code>
/// with tags ascending. A tag that this build does not know is refused: what it stands for must not be lost silently.
/// </summary>
internal sealed class StateParts
{
    private readonly IStatePart[] _parts;
    private readonly ArrayBufferWriter<byte> _changes = new();

    /// <param name="parts">All that this build knows, empty, by ascending tags.</param>
    public StateParts(params IStatePart[] parts) => _parts = parts;

    /// <summary>The parts of a group at its birth.</summary>
    public static StateParts OfNewGroup()
    {
        var transactions = new TransactionsPart();
        var outbox = new OutboxPart();
        var version = new VersionPart(transactions);
        var writes = new RecentWrites();
        var rewind = new RewindPart(transactions);
        return new StateParts(transactions, outbox, version, writes, rewind)
        {
            Transactions = transactions,
            Outbox = outbox,
            Version = version,
            Writes = writes,
            Rewind = rewind,
        };
    }

    /// <summary>Transactions that the group takes part in.</summary>
    public TransactionsPart Transactions { get; private init; } = new();

    /// <summary>Effects that the group owes to the outside world.</summary>
    public OutboxPart Outbox { get; private init; } = new();

    public VersionPart Version { get; private init; } = new(new TransactionsPart());

    public RecentWrites Writes { get; private init; } = new();

    public RewindPart Rewind { get; private init; } = new(new TransactionsPart());

    public CapturedParts Capture() => new([.. _parts.Where(part => !part.IsEmpty).Select(part => new CapturedPart(part.Tag, part.Capture()))]);

    /// <summary>Takes out what belongs to keys of the range.</summary>
    public CapturedParts Partition(KeyRange range, ShardingKind kind) => new(
    [
        .. _parts.Where(part => !part.IsEmpty)
            .Select(part => (part.Tag, Body: part.Partition(range, kind)))
            .Where(part => part.Body is not null)
            .Select(part => new CapturedPart(part.Tag, part.Body!)),
    ]);

    /// <exception cref="InvalidDataException">A part is unknown, out of order or not what it should be.</exception>
    public void Restore(HashingReader input) => Read(input, static (part, body) => part.Restore(body));

    /// <exception cref="InvalidDataException">As for <see cref="Restore"/>.</exception>
    public void Absorb(HashingReader input) => Read(input, static (part, body) => part.Absorb(body));

    /// <summary>The digest with what the last entry changed here; the same one when it changed nothing.</summary>
    public StateDigest Take(StateDigest digest)
    {
        foreach (IStatePart part in _parts)
        {
            _changes.ResetWrittenCount();
            part.TakeChanges(_changes);
            digest = _changes.WrittenCount == 0 ? digest : digest.Take(_changes.WrittenSpan);
        }

        return digest;
    }

    private void Read(HashingReader input, Action<IStatePart, Stream> take)
    {
        StatePartTag last = StatePartTag.None;
        while ((StatePartTag)input.UInt32() is var tag and not StatePartTag.None)
        {
            IStatePart part = Array.Find(_parts, part => part.Tag == tag)
                ?? throw new InvalidDataException($"Part {(uint)tag} of the replicated state is unknown to this build.");
            if (tag <= last)
            {
                throw new InvalidDataException($"Part {tag} of the replicated state comes after part {last}.");
            }

            last = tag;
            using var chunks = new ChunkReadStream(input);
            take(part, chunks);
            if (!chunks.AtEnd())
            {
                throw new InvalidDataException($"Part {tag} of the replicated state was not read to its end.");
            }
        }
    }
}

internal readonly record struct CapturedPart(StatePartTag Tag, IStateCapture Body);

/// <summary>What the parts that were not empty held at one moment. Disposed once.</summary>
internal sealed class CapturedParts(CapturedPart[] parts) : IDisposable
{
    public bool IsEmpty => parts.Length == 0;

    public void WriteTo(HashingWriter output)
    {
        foreach (CapturedPart part in parts)
        {
            output.UInt32((uint)part.Tag);
            using var chunks = new ChunkWriteStream(output);
            part.Body.WriteTo(chunks);
            chunks.Complete();
        }

        output.UInt32((uint)StatePartTag.None);
    }

    public void Dispose()
    {
        foreach (CapturedPart part in parts)
        {
            part.Body.Dispose();
        }
    }
}
