using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>
/// The clocks that a shard has skipped at the starts of its latest epochs. A shard cannot know that its disks were put back, but it begins a new
/// epoch then, so the positions of the lost history lie in such a gap. See docs/design/streams.md.
/// </summary>
/// <param name="key">Of its row, which has the last epoch and then the gaps.</param>
internal sealed class EpochGaps(StateStore store, byte key)
{
    private const int EpochBytes = 2 * sizeof(ulong);

    private UInt128? _epoch;
    private ClockGaps? _gaps;

    /// <summary>Null until the shard keeps any. Invariant: no owner of this shard's keys has shown a clock within them.</summary>
    public ClockGaps? Stored =>
        _gaps ??= store.TryGet([key], out ReadOnlyMemory<byte> row) ? ClockGaps.Parser.ParseFrom(row.Span[EpochBytes..]) : null;

    private UInt128 Epoch => _epoch ??= store.TryGet([key], out ReadOnlyMemory<byte> row) ? BinaryPrimitives.ReadUInt128BigEndian(row.Span) : 0;

    public bool IsNewEpoch(Coordinate entry) => EpochOf(entry) != Epoch;

    /// <param name="last">The shard's clock before the entry.</param>
    /// <param name="next">The lowest clock that it gives out from now on.</param>
    public void Begin(Coordinate entry, ulong last, ulong next)
    {
        IEnumerable<ClockGap> gaps = Stored?.Gaps ?? [];
        Save(EpochOf(entry), next > last + 1 ? gaps.Append(new ClockGap { After = last, Before = next }) : gaps);
    }

    /// <summary>Keys arrive from another shard. This keeps what either has skipped and the other has not used.</summary>
    public void Join(ulong clock, ClockGaps? other, ulong otherClock)
    {
        if (Stored is not null || other is not null)
        {
            Save(Epoch, LostClocks.Join(Stored?.Gaps ?? [], clock, other?.Gaps ?? [], otherClock));
        }
    }

    private static UInt128 EpochOf(Coordinate entry) => new(entry.ConfigEpoch.Value, entry.LeaderEpoch.Value);

    private void Save(UInt128 epoch, IEnumerable<ClockGap> gaps)
    {
        _epoch = epoch;
        _gaps = LostClocks.Newest(gaps);
        byte[] row = new byte[EpochBytes + _gaps.CalculateSize()];
        BinaryPrimitives.WriteUInt128BigEndian(row, epoch);
        _gaps.WriteTo(row.AsSpan(EpochBytes));
        store.PutOwned([key], row);
    }
}
