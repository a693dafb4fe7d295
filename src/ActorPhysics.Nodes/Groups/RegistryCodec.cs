using System.Collections.Immutable;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Encodes registry items. One record is one atomic change: a count, that many items, and additions, which release 0.2.0 does not read.</summary>
internal static class RegistryCodec
{
    private const byte Version = 2;
    private const int ReplicaBytes = 24;

    private enum Kind : byte
    {
        Replica = 1,
        Charter = 2,
        GroupEnd = 3,
        Node = 4,
        Recovery = 5,
        Causal = 50,
    }

    private enum Addition : byte
    {
        Birth = 1,

        /// <summary>Completes a causal item of the same record.</summary>
        CausalCopy = 2,

        /// <summary>Written last, because release 0.3.0 stops reading at it.</summary>
        Founding = 3,
    }

    public static byte[] Encode(IReadOnlyCollection<RegistryItem> items)
    {
        using var bytes = new MemoryStream();
        using (var writer = new BinaryWriter(bytes, Encoding.UTF8))
        {
            writer.Write(Version);
            RegistryItem[] counted = [.. items.Where(item => item is not (BirthItem or FoundingItem))];
            writer.Write(counted.Length);
            Array.ForEach(counted, item => Write(writer, item));
            WriteAdditions(writer, counted, items.OfType<BirthItem>());
            foreach (FoundingItem item in items.OfType<FoundingItem>())
            {
                WriteFounding(writer, item.Founding);
            }
        }

        return bytes.ToArray();
    }

    public static bool TryDecode(byte[] record, out ImmutableArray<RegistryItem> items)
    {
        items = [];
        try
        {
            using var reader = new BinaryReader(new MemoryStream(record), Encoding.UTF8);
            if (reader.ReadByte() != Version)
            {
                return false;
            }

            int count = reader.ReadInt32();
            ImmutableArray<RegistryItem>.Builder found = ImmutableArray.CreateBuilder<RegistryItem>();
            for (int i = 0; i < count; i++)
            {
                if (Read(reader) is not { } item)
                {
                    return false;
                }

                found.Add(item);
            }

            ReadAdditions(reader, found);
            items = found.ToImmutable();
            return true;
        }
        catch (Exception fault) when (fault is EndOfStreamException or FormatException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>About how long a page is when the log is rewritten.</summary>
    public static int SizeOf(GroupPage page) =>
        page.Entries.Sum(entry => ReplicaBytes + entry.Reason.Length)
        + (page.Charter is { } charter ? 64 + charter.Name.Length + charter.Machine.Length + (8 * charter.Founding.Members.Length) : 0)
        + (page.Recovery is null ? 0 : 96)
        + (page.Founding is null ? 0 : 48)
        + (page.Birth is null ? 0 : ReplicaBytes)
        + (page.End is { } end ? ReplicaBytes + end.Reason.Length : 0);

    private static void WriteAdditions(BinaryWriter writer, RegistryItem[] counted, IEnumerable<BirthItem> births)
    {
        foreach ((int index, RegistryItem item) in counted.Index())
        {
            if (item is CausalItem { HasCopy: true } causal)
            {
                writer.Write((byte)Addition.CausalCopy);
                writer.Write(index);
                writer.Write(causal.Copy.Journal.Value);
                writer.Write(causal.Copy.Checkpoint);
                writer.Write(causal.SnapshotStore);
            }
        }

        foreach (BirthItem birth in births)
        {
            writer.Write((byte)Addition.Birth);
            writer.Write(birth.Replica.Group.Value);
            writer.Write(birth.Replica.Replica.Value);
        }
    }

    private static void WriteFounding(BinaryWriter writer, FoundingStatus founding)
    {
        writer.Write((byte)Addition.Founding);
        writer.Write(founding.Node.Value);
        writer.Write(founding.Group.Value);
        writer.Write(founding.Incarnation.Value);
        writer.Write(founding.Lineage);
        writer.Write(founding.Survivor.Value);
    }

    private static FoundingStatus ReadFounding(BinaryReader reader) =>
        new(new NodeId(reader.ReadUInt64()), new GroupId(reader.ReadUInt64()), new GroupIncarnation(reader.ReadUInt64()), reader.ReadUInt64())
        {
            Survivor = new NodeId(reader.ReadUInt64()),
        };

    /// <summary>Stops at the first addition of a later release.</summary>
    private static void ReadAdditions(BinaryReader reader, ImmutableArray<RegistryItem>.Builder items)
    {
        while (true)
        {
            switch ((Addition)reader.BaseStream.ReadByte())
            {
                case Addition.Birth:
                    items.Add(new BirthItem(new JournalStreamId(new GroupId(reader.ReadUInt64()), new ReplicaId(reader.ReadUInt64()))));
                    break;
                case Addition.Founding:
                    items.Add(new FoundingItem(ReadFounding(reader)));
                    break;
                case Addition.CausalCopy:
                    int index = reader.ReadInt32();
                    CausalItem causal = items.ElementAtOrDefault(index) as CausalItem ?? throw new FormatException("no such causal item");
                    items[index] = new CausalItem(causal.Space, new CausalCopy(causal.Copy.Member, new JournalSequence(reader.ReadUInt64()), reader.ReadUInt64()), reader.ReadUInt32());
                    break;
                default:
                    return;
            }
        }
    }

    private static void Write(BinaryWriter writer, RegistryItem item)
    {
        switch (item)
        {
            case HostingEntry entry:
                writer.Write((byte)Kind.Replica);
                writer.Write(entry.Replica.Group.Value);
                writer.Write(entry.Replica.Replica.Value);
                writer.Write((byte)entry.State);
                writer.Write(entry.Reason);
                break;
            case CharterItem charter:
                byte[] encoded = CharterCodec.Encode(charter.Charter);
                writer.Write((byte)Kind.Charter);
                writer.Write(encoded.Length);
                writer.Write(encoded);
                break;
            case GroupEnd end:
                writer.Write((byte)Kind.GroupEnd);
                writer.Write(end.Group.Value);
                writer.Write(end.Incarnation.Value);
                writer.Write(end.Reason);
                break;
            case RecoveryItem recovery:
                byte[] told = RecoveryCodec.Encode(recovery.Recovery);
                writer.Write((byte)Kind.Recovery);
                writer.Write(told.Length);
                writer.Write(told);
                break;
            case CausalItem causal:
                byte[] space = CausalCodec.Encode(causal.Space);
                writer.Write((byte)Kind.Causal);
                writer.Write(space.Length);
                writer.Write(space);
                writer.Write(causal.Copy.Member);
                break;
            case NodeItem node:
                writer.Write((byte)Kind.Node);
                writer.Write(node.Node.Node.Value);
                writer.Write(node.Node.Name);
                writer.Write(node.Node.Address);
                break;
            default:
                throw new ArgumentException($"no encoding for {item.GetType().Name}", nameof(item));
        }
    }

    private static RegistryItem? Read(BinaryReader reader)
    {
        switch ((Kind)reader.ReadByte())
        {
            case Kind.Replica:
                var replica = new JournalStreamId(new GroupId(reader.ReadUInt64()), new ReplicaId(reader.ReadUInt64()));
                var state = (HostingState)reader.ReadByte();
                string reason = reader.ReadString();
                return Enum.IsDefined(state) ? new HostingEntry(replica, state, reason) : null;
            case Kind.Charter:
                byte[] encoded = reader.ReadBytes(reader.ReadInt32());
                return CharterCodec.TryDecode(encoded, out GroupCharter? charter, out _) ? new CharterItem(charter) : null;
            case Kind.GroupEnd:
                return new GroupEnd(new GroupId(reader.ReadUInt64()), new GroupIncarnation(reader.ReadUInt64()), reader.ReadString());
            case Kind.Recovery:
                byte[] told = reader.ReadBytes(reader.ReadInt32());
                return RecoveryCodec.TryDecode(told, out GroupRecovery? recovery) ? new RecoveryItem(recovery) : null;
            case Kind.Causal:
                return CausalCodec.DecodeSpace(reader.ReadBytes(reader.ReadInt32())) is { } space ? new CausalItem(space, new CausalCopy(reader.ReadUInt64())) : null;
            case Kind.Node:
                return new NodeItem(new ClusterNodeStatus(new NodeId(reader.ReadUInt64()), reader.ReadString(), reader.ReadString()));
            default:
                return null;
        }
    }
}
