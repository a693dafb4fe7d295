using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Akka.Testing;

/// <summary>Replays a copy of a real node's data with today's code: <c>NodeDataTest.Replay(() => new Bank(), "bank", "node1.db")</c>. It starts no actor system.</summary>
public static class NodeDataTest
{
    /// <summary>
    /// Requires the machine to restore the snapshots of all its groups in the copy, and to give the results and effects that their logs record. A new member of a
    /// result is no difference. The copy is not changed.
    /// </summary>
    /// <param name="create">Makes a fresh machine.</param>
    /// <param name="name">The name that the machine is registered under.</param>
    /// <param name="path">The Akka.NET host's SQLite file or write-ahead log folder, or the standalone host's data folder.</param>
    /// <param name="codecs">Those that the machine is registered with; JSON by default.</param>
    /// <returns>The number of entries that were compared; never zero.</returns>
    /// <exception cref="InvalidOperationException">Names the first entry that differs and its command types, or says why nothing can be compared.</exception>
    /// <exception cref="FileNotFoundException">There is nothing at the path.</exception>
    /// <exception cref="InvalidDataException">The copy is damaged.</exception>
    public static long Replay<TCommand, TResult, TQuery, TAnswer>(
        Func<StateMachine<TCommand, TResult, TQuery, TAnswer>> create, string name, string path, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(path);

        // The log says which versions were in force.
        return NodeCopy.Replay(path, new StateMachineRegistry().Add(name, create, codecs, version: int.MaxValue).Find(name, keys: null, out _)!);
    }
}
