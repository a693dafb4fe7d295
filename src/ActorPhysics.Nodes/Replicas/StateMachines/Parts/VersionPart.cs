using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Parts;

/// <summary>
/// The machine version in force. Stored little-endian:
/// <code>
/// i32 version  i32 count  (u64 start  u64 nonce high  u64 nonce low  u32 part  i32 version)*
/// </code>
/// </summary>
internal sealed class VersionPart(TransactionsPart transactions) : IStatePart
{
    private static readonly ImmutableSortedDictionary<TransactionPartId, int> None = ImmutableSortedDictionary<TransactionPartId, int>.Empty;

    // The parts that were prepared at the last raise. Each must commit with the results that it voted with.
    private ImmutableSortedDictionary<TransactionPartId, int> _earlier = None;

    public int Current { get; private set; } = 1;

    public StatePartTag Tag => StatePartTag.MachineVersion;

    public bool IsEmpty => Current == 1;

    /// <summary>The version under which a prepared part voted.</summary>
    public int VersionOf(TransactionPartId part) => _earlier.TryGetValue(part, out int version) ? version : Current;

    public void Raise(int version)
    {
        if (version > Current)
        {
            _earlier = transactions.Table?.Prepared.ToImmutableSortedDictionary(part => part.Id, part => VersionOf(part.Id)) ?? None;
            Current = version;
        }
    }

    public IStateCapture Capture() => new Captured(Current, _earlier);

    public void Restore(Stream part) => (Current, _earlier) = Read(part);

    /// <summary>The version travels with the keys, so it never falls for any key.</summary>
    public IStateCapture Partition(KeyRange range, ShardingKind kind) => new Captured(Current, None);

    public void Absorb(Stream part) => Raise(Read(part).Version);

    public void TakeChanges(IBufferWriter<byte> changes)
    {
        // The digest covers the command that raises the version.
    }

    private static Captured Read(Stream part)
    {
        using var reader = new BinaryReader(part, Encoding.UTF8, leaveOpen: true);
        try
        {
            int version = reader.ReadInt32();
            ImmutableSortedDictionary<TransactionPartId, int> earlier = None;
            for (int left = reader.ReadInt32(); left > 0; left--)
            {
                var transaction = new TransactionId(new LogTime(reader.ReadUInt64()), new UInt128(reader.ReadUInt64(), reader.ReadUInt64()));
                earlier = earlier.SetItem(new TransactionPartId(transaction, new PartNumber(reader.ReadUInt32())), reader.ReadInt32());
            }

            return new Captured(version, earlier);
        }
        catch (EndOfStreamException fault)
        {
            throw new InvalidDataException("The stored machine version is cut short.", fault);
        }
    }

    private sealed record Captured(int Version, ImmutableSortedDictionary<TransactionPartId, int> Earlier) : IStateCapture
    {
        public void WriteTo(Stream output)
        {
            using var writer = new BinaryWriter(output, Encoding.UTF8, leaveOpen: true);
            writer.Write(Version);
            writer.Write(Earlier.Count);
            foreach ((TransactionPartId part, int version) in Earlier)
            {
                writer.Write(part.Transaction.Start.UnixMilliseconds);
                writer.Write((ulong)(part.Transaction.Nonce >> 64));
                writer.Write((ulong)(part.Transaction.Nonce & ulong.MaxValue));
                writer.Write(part.Part.Value);
                writer.Write(version);
            }
        }

        public void Dispose()
        {
        }
    }
}
