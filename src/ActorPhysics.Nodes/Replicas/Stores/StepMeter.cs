using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>Counts the operations on a store for <see cref="StorePorts.StepEnded"/>, until it is disposed.</summary>
/// <param name="command">Null for a query.</param>
internal sealed class StepMeter(StateStore store, Action<CommandKind?, long> ended, CommandKind? command) : IDisposable
{
    private readonly long _before = store.RowsRead + store.Revision;

    /// <summary>Null if nobody listens.</summary>
    public static StepMeter? Start(StateContents state, CommandKind? command) =>
        state.Definition.Disk?.Ports.StepEnded is { } ended && state.Definition.DatabaseOf(state.Machine) is { } database
            ? new StepMeter(database.Machine, ended, command)
            : null;

    public void Dispose() => ended(command, store.RowsRead + store.Revision - _before);
}
