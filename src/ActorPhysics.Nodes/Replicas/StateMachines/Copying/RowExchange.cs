using System.IO.Hashing;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Wire.Space;
using Google.Protobuf;
using Protos = ActorPhysics.Wire.Protos;
using Stage = ActorPhysics.Wire.Protos.Transit.Types.Stage;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Copying;

/// <summary>Leads a <see cref="RowTransit"/> through the stages of a handoff. The caller has checked that each order may proceed.</summary>
internal sealed class RowExchange(ICopyingMachine machine, VersionPart version)
{
    private const string IsPurging = "the shard is deleting the rows of an earlier copy";

    // Not replicated: the page whose pieces a courier is reading from this replica.
    private Protos.PagePiece? _lastPage;

    /// <inheritdoc cref="ICopyingMachine.CopyVersion"/>
    public int Version => machine.CopyVersion;

    /// <summary>
    /// Whether the shard's size includes rows that will go by themselves. A copy that a forced recovery has left without its handoff does not count,
    /// because only the next handoff ends it.
    /// </summary>
    public bool IsInTransit => Transit.State.Stage is Stage.Departed or Stage.Purging;

    /// <summary>Whether the shard keeps rows that it has handed out. Nothing may take their place before the release.</summary>
    public bool KeepsDeparted => Transit.State.Stage == Stage.Departed;

    private RowTransit Transit => machine.Transit;

    /// <summary>Begins to note the range's changes. Returns what the shard is busy with, or null once it is ready to hand out.</summary>
    public string? Offer(HandOut order, bool isWholeShard, int stepRows, Coordinate at)
    {
        if (!Transit.Is(Stage.Offered, order.Id.Value))
        {
            if (!Transit.Purge())
            {
                return IsPurging;
            }

            Transit.Enter(new Protos.Transit
            {
                Stage = Stage.Offered,
                Handoff = order.Id.Value,
                Range = SpaceMapping.ToMessage(order.Range),
                IsWholeShard = isWholeShard,
                StepRows = stepRows,
                Position = new Protos.CopyPosition { Copy = NameOf(at.Index.Value, at.ConfigEpoch) },
                JobFrom = isWholeShard ? ByteString.Empty : ByteString.CopyFrom(Transit.Layout.FirstMovingTable),
            });
        }

        Transit.Step();
        return ObstacleTo(order);
    }

    /// <summary>Null if the range can be handed out now.</summary>
    public string? ObstacleTo(HandOut order) =>
        Transit.Is(Stage.Offered, order.Id.Value) && Transit.HasJob ? "the shard is counting the rows that stay" : null;

    /// <summary>Hides the offered rows, and returns how far the taker must copy. Null if they were not offered, and so go into the parcel.</summary>
    public Protos.CopyPosition? Freeze(HandOut order)
    {
        if (!Transit.Is(Stage.Offered, order.Id.Value))
        {
            Transit.PurgeAtOnce();
            return null;
        }

        Transit.Enter(new Protos.Transit(Transit.State) { Stage = Stage.Departed });
        return Transit.State.Position;
    }

    public void Release()
    {
        if (KeepsDeparted)
        {
            _lastPage = null;
            Transit.Purge();
        }
    }

    /// <summary>A recovered giver may have lost changes that the taker has seen, and will use their numbers again.</summary>
    public void BeginAnew(ConfigEpoch generation)
    {
        if (Transit.State is { Stage: Stage.Offered, Position: var position })
        {
            position.Copy = NameOf(position.Copy, generation);
            Transit.Save();
        }
    }

    /// <summary>Null if this replica cannot give it. The first piece makes a new page.</summary>
    public Protos.PagePiece? ReadPiece(ReadParcelOperation read)
    {
        if (!PageBuilder.IsGiver(Transit, read))
        {
            return null;
        }

        if (read.OffsetBytes == 0)
        {
            _lastPage = PageBuilder.Read(Transit, read);
        }

        if (_lastPage is not { } page || read.OffsetBytes > page.Data.Length)
        {
            return null;
        }

        ReadOnlyMemory<byte> rest = page.Data.Memory[(int)read.OffsetBytes..];
        return new Protos.PagePiece(page)
        {
            OffsetBytes = read.OffsetBytes,
            Data = UnsafeByteOperations.UnsafeWrap(rest[..Math.Min(rest.Length, read.MaxBytes)]),
            MachineVersion = version.Current,
        };
    }

    /// <summary>Stores a piece if it belongs to the next page. The answer says where that begins.</summary>
    /// <param name="isWholeShard">The taker owns no keys yet.</param>
    public Protos.RowsTaken Take(TakeIn order, Protos.PagePiece piece, bool isWholeShard)
    {
        string? refusal = KeepsDeparted ? "the shard still keeps rows that it has handed out"
            : !piece.From.Equals(PositionOf(order.Id)) ? null
            : piece.BeginsCopy ? BeginArrival(order, piece, isWholeShard)
            : new Arrival(Transit).Take(piece) ? null
            : "the page is not what was sealed";
        return new Protos.RowsTaken { Refusal = refusal ?? "", Position = PositionOf(order.Id), CopiedBytes = Transit.State.CopiedBytes };
    }

    /// <summary>Whether the shard has every row that the parcel lacks. For a parcel with rows, it deletes any that were copied.</summary>
    public bool PrepareFor(ParcelHeader parcel)
    {
        if (parcel.Copied is null)
        {
            Transit.PurgeAtOnce();
        }

        return parcel.Copied?.Equals(PositionOf(parcel.Id)) ?? true;
    }

    private static ulong NameOf(ulong origin, ConfigEpoch epoch) => XxHash3.HashToUInt64(SortableNumber.Bytes((long)origin), (long)epoch.Value) | 1;

    private Protos.CopyPosition PositionOf(HandoffId handoff) =>
        Transit.Is(Stage.Arriving, handoff.Value) ? Transit.State.Position : new Protos.CopyPosition();

    private string? BeginArrival(TakeIn order, Protos.PagePiece piece, bool isWholeShard)
    {
        if (!Transit.Purge())
        {
            return IsPurging;
        }

        Transit.Enter(new Protos.Transit
        {
            Stage = Stage.Arriving,
            Handoff = order.Id.Value,
            Range = SpaceMapping.ToMessage(order.Range),
            IsWholeShard = isWholeShard,
            StepRows = piece.StepRows,
            Position = piece.To,
        });
        return null;
    }
}
