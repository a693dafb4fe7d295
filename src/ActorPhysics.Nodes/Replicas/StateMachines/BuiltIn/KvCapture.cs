using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>
/// The map's part of a snapshot, little-endian: u64 count, then per key in ascending order u32 key length, u32 value length, u64 version
/// index, u32 version ordinal, key, value.
/// </summary>
internal sealed class KvCapture(CowTreeCapture<KvValue> tree) : IStateCapture
{
    public void WriteTo(Stream output)
    {
        Span<byte> head = stackalloc byte[KvEntryHead.SizeBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(head, (ulong)tree.Count);
        output.Write(head[..sizeof(ulong)]);
        var pages = new KvPageReader();
        foreach (CowChild<KvValue> child in tree.Leaves())
        {
            if (child is CowPackedLeaf<KvValue> { Packed: KvPage page })
            {
                output.Write(pages.EntriesOf(page));
                continue;
            }

            var leaf = (CowLeaf<KvValue>)child;
            for (int i = 0; i < leaf.Count; i++)
            {
                ReadOnlySpan<byte> key = leaf.Keys[i].Bytes;
                ref readonly KvValue value = ref leaf.Values[i];
                ReadOnlySpan<byte> bytes = pages.BytesOf(value);
                new KvEntryHead(key.Length, bytes.Length, value.Version).Write(head);
                output.Write(head);
                output.Write(key);
                output.Write(bytes);
            }
        }
    }

    public void Dispose()
    {
    }
}
