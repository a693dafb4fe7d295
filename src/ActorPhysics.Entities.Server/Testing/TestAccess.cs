using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Testing;

/// <summary>What the simulator and the test host need of the entities' inside.</summary>
[Experimental("APINTERNAL")]
public static class TestAccess
{
    public static EntityClient NewClient(ActorPhysicsClient connection, StateMachineRegistry machines, IServiceProvider? services, int abortsUntilHot)
    {
        var client = new EntityClient(connection, EntityTypes.Of(machines), services, hasNodeCode: true);
        client.Caller.Lane.HotKeys.AbortsUntilHot = abortsUntilHot;
        return client;
    }

    public static ActorPhysicsClient ConnectionOf(EntityClient client) => client.Caller.Client;

    /// <summary>Reports how each read ends that a node's own client tries on a follower. It does nothing before the node has a shard.</summary>
    public static void WatchLocalReads(EntityClient client, Action<string> observer) =>
        (client.Caller.Local as LocalReader)?.Runtime.Readers.Observer = observer;

    /// <summary>The size of the decoded states on the node of a client that makes local reads.</summary>
    public static long CachedBytesOf(EntityClient client) => ((LocalReader)client.Caller.Local!).Runtime.States.Bytes;

    /// <summary>Null for any other machine.</summary>
    public static StateStore? StoreOf(IReplicatedStateMachine? machine) => (machine as EntityMachine)?.Tables.Store;

    /// <summary>Null for a deliverer that takes all types.</summary>
    public static IEnumerable<Type>? RequestsOf(IEffectDeliverer? deliverer) => (deliverer as ServiceRoutes)?.Requests;

    /// <inheritdoc cref="Debugging.Extend"/>
    public static TimeSpan AllowBreakpoints(TimeSpan limit) => Debugging.Extend(limit);

    public static string? ObstacleToDisk(StateMachineDefinition machine) => machine.ObstacleToDisk() ?? NodeStore.Obstacle;

    public static async Task<long> CountTimersAsync(EntityClient client) =>
        (await EntityCounts.ReadAsync(client.Caller, [], client.Timeout, CancellationToken.None).ConfigureAwait(false))
        .Sum(static type => type.Timers);

    /// <summary>What <c>entities export --backup</c> prints for each of the types.</summary>
    public static string Export(byte[] backup, string[] types)
    {
        Dictionary<GroupId, byte[]> sections = [];
        using var file = new MemoryStream(backup);
        BackupManifest manifest = BackupReader.ReadAll(file, "backup", (group, reader) =>
        {
            using var section = new MemoryStream();
            reader.CopySection(section);
            sections[group.Id] = section.ToArray();
        });

        var lines = new StringBuilder();
        var whole = new BackupSections("backup", manifest, group => new MemoryStream(sections[group]));
        foreach (ByteString prefix in PrefixesOf(types))
        {
            BackupStates.Read(whole, prefix, entity => lines.AppendLine(EntityLine.Write(entity, manifest.TakenAt)));
        }

        return lines.ToString();
    }

    /// <summary>
    /// Does what <c>entities import --force</c> does, with <c>--delete-newer</c> for each of the types.
    /// </summary>
    public static Task PutBackAsync(ActorPhysicsClient client, Stream lines, string[] types, TextWriter output)
    {
        var repairer = new EntityRepairer(client, new Repair(), ignoresVersions: true);
        return new PutBackImport(repairer, new ImportFile(lines), PrefixesOf(types), output, output)
            .RunAsync(CancellationToken.None);
    }

    private static ByteString[] PrefixesOf(string[] types) =>
        Array.ConvertAll(types, static type => EntityLine.PrefixOf(type, ""));
}
