using System.IO.Compression;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Compatibility.Tests.Killed;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Verification;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Replays the logs of the built-in machines in a data set without a node, and hashes their states.</summary>
internal static class FolderHashes
{
    public const string FileName = "folder-hashes.txt";

    /// <summary>The names under which a set keeps its first node.</summary>
    private static readonly string[] Nodes = ["node", "node.db-log", "node-1", "node-1.db", "node-1.db-log"];

    /// <summary>
    /// One line for each log and each state that it can start from: the set, the group, its machine, the first and the
    /// last index, and the hash.
    /// </summary>
    public static List<string> Of(string zip)
    {
        string set = Path.GetFileNameWithoutExtension(zip);
        string folder = Directory.CreateTempSubdirectory("actorphysics-replay-").FullName;
        try
        {
            ZipFile.ExtractToDirectory(zip, folder);
            using var data = new StoredData();
            foreach (string node in Nodes.Select(name => Path.Combine(folder, name)).Where(Path.Exists))
            {
                NodeCopy.Add(data, node);
            }

            return [.. HashLogs(data).Select(line => $"{set} {line}")];
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static IEnumerable<string> HashLogs(StoredData data)
    {
        StoredLog[] logs =
        [
            .. data.Journals.Where(journal => !CausalSpaceRecord.IsCausal(journal.Stream.Group))
                .Select(journal => StoredLog.Read(journal, data.States))
                .OfType<StoredLog>()
                .OrderBy(log => log.Group.Value),
        ];
        var machines = StateMachineRegistry.WithBuiltIns();
        Bank.Register(machines);

        // The config group comes first, and knows the keys that each shard was born with.
        ConfigState? config = null;
        foreach (StoredLog log in logs)
        {
            StateMachineDefinition? machine = log.Machine == ConfigMachine.Name
                ? ConfigMachine.Definition
                : machines.Find(log.Machine, keys: null, out _);
            foreach ((ulong from, ReplicatedState state) in machine is null ? [] : Replay(log, machine, config))
            {
                config = (state.Machine as ConfigMachine)?.State ?? config;
                yield return $"{log.Group.Value} {log.Machine} {from} {state.Applied.Index.Value} "
                    + ReplayHashes.Hash(state);
            }
        }
    }

    private static IEnumerable<(ulong From, ReplicatedState State)> Replay(
        StoredLog log, StateMachineDefinition machine, ConfigState? config)
    {
        GroupCharter? charter = config?.Groups.GetValueOrDefault(log.Group)?.Charter;
        if (log.IsWhole && (charter is not null || log.Group.Value < GroupCharter.FirstMadeGroup.Value))
        {
            yield return (0, log.ReplayFromBirth(machine, charter?.Keys).State);
        }

        foreach (VerifiedState snapshot in log.Snapshots)
        {
            yield return (snapshot.At.Index.Value, log.ReplayFrom(machine, snapshot).State);
        }
    }
}
