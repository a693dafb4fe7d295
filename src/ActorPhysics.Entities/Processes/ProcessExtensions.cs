using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>What a caller can do with the states of a process.</summary>
public static class ProcessExtensions
{
    /// <summary>Waits until the process has ended, and returns its state. It outlasts failovers, and has no time limit but the token.</summary>
    /// <exception cref="RefusedException">It was deleted, was erased or has expired, before or during the wait.</exception>
    public static Task<TState> WaitForEndAsync<TState>(this EntityStates<TState> states, string id, CancellationToken cancellation = default)
        where TState : ProcessState
    {
        ArgumentNullException.ThrowIfNull(states);
        return states.WaitAsync(id, static state => state.HasEnded, failsOnDeletion: true, cancellation);
    }

    /// <summary>Returns the process that has started this one as its child; null if none has.</summary>
    /// <exception cref="RefusedException">A read filter hides the child.</exception>
    public static async Task<ProcessLink?> ReadParentAsync(
        this EntityClient entities, string type, string id, CancellationToken cancellation = default)
    {
        Item? item = await ReadAsync(entities, type, id, StepItems.Main, StepItems.ProcessKey, cancellation)
            .FirstOrDefaultAsync(cancellation).ConfigureAwait(false);
        bool isFound = item?.Key.ToStringUtf8() == StepItems.ProcessKey;
        return isFound && StepMap.Decode(item!, StepWorkRow.Parser).Parent is { } parent ? LinkTo(parent.Key) : null;
    }

    /// <summary>Yields all children that a process has started, also those that have ended, in the order of its steps and requests.</summary>
    /// <exception cref="RefusedException">A read filter hides the parent.</exception>
    public static IAsyncEnumerable<ProcessLink> ReadChildrenAsync(
        this EntityClient entities, string type, string id, CancellationToken cancellation = default) =>
        ReadAsync(entities, type, id, StepItems.Children, from: "", cancellation)
            .Select(static link => LinkTo(StepMap.Decode(link, Send.Parser).Entity.ToStringUtf8()));

    private static IAsyncEnumerable<Item> ReadAsync(
        EntityClient entities, string type, string id, string map, string from, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(entities);
        EntityType known = entities.Types.Require(type);
        var texts = new CollectionType(map, IsList: false, ValueCodec.Of(typeof(string), JsonRole.State));
        return new CollectionReader(entities, known, known.KeyOf(id), texts).ReadAsync(
            ByteString.CopyFromUtf8(from),
            static (key, text) => new Item { Key = key, Value = ByteString.CopyFromUtf8($"\"{text}\"") },
            cancellation);
    }

    private static ProcessLink LinkTo(string key)
    {
        string[] parts = key.Split('/', 2);
        return new ProcessLink(parts[0], parts[1]);
    }
}
