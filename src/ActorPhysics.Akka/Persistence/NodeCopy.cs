using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Wal;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Verification;

namespace ActorPhysics.Akka.Persistence;

/// <summary>A copy of one node's data, of either host.</summary>
internal static class NodeCopy
{
    /// <inheritdoc cref="ReplayCheck.Run"/>
    /// <exception cref="FileNotFoundException">There is nothing at the path.</exception>
    public static long Replay(string path, StateMachineDefinition machine)
    {
        using var data = new StoredData();
        Add(data, path);
        return ReplayCheck.Run(data, machine, path);
    }

    /// <exception cref="FileNotFoundException">There is nothing at the path.</exception>
    public static void Add(StoredData data, string path)
    {
        if (File.Exists(path))
        {
            DatabaseCopy.TryAdd(data, path);
        }
        else if (!Directory.Exists(path))
        {
            throw new FileNotFoundException($"There is no data folder or database at '{Path.GetFullPath(path)}'.", path);
        }
        else if (NodeStorage.IsOfAkkaHost(path))
        {
            WalCopy.Add(data, path);
        }
        else
        {
            data.TryAddFolder(path);
        }
    }
}
