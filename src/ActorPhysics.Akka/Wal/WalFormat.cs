using System.Text;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Akka.Wal;

/// <summary>
/// How events lie in the log. A persistence id is a stream, and an event is the record with its sequence number: one byte for the length of the serializer's
/// manifest, the manifest, and the serialized event.
/// </summary>
internal static class WalFormat
{
    /// <summary>The streams of the node itself have this group.</summary>
    public static GroupId NodeGroup => new(ulong.MaxValue);

    /// <summary>The folder belongs to one node of one cluster, so those parts of the id are left out.</summary>
    /// <exception cref="NotSupportedException">The id is the application's.</exception>
    public static JournalStreamId StreamOf(string persistenceId) => DatabaseCopy.ReplicaOf(persistenceId) ?? new JournalStreamId(NodeGroup, new ReplicaId(persistenceId.Split('/') switch
    {
        ["actorphysics", .., "book"] => 1,
        ["actorphysics", .., "probe"] => 2,
        ["actorphysics", _, "manifest"] => 3,
        ["actorphysics", .., "manifest"] => 4,
        _ => throw new NotSupportedException($"{WalSettings.Plugin} stores only the node's replicas. Give '{persistenceId}' another journal, such as {ActorPhysicsPersistence.JournalId}."),
    }));

    public static JournalRecord Encode(object message)
    {
        string manifest = PhysicsSerializer.ManifestOf(message);
        byte[] prefix = [(byte)manifest.Length, .. Encoding.ASCII.GetBytes(manifest)];
        return message is RecordsAppended appended ? StreamEventFormat.ToRecord(prefix, appended) : new JournalRecord(prefix, PhysicsSerializer.Serialize(message), Guarded: false);
    }

    public static string ManifestOf(ReadOnlySpan<byte> record) => Encoding.ASCII.GetString(record.Slice(1, record[0]));

    public static object Decode(ReadOnlySpan<byte> record) => PhysicsSerializer.Deserialize(record[(1 + record[0])..].ToArray(), ManifestOf(record));
}
