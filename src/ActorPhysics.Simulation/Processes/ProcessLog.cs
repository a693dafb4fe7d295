using ActorPhysics.Nodes.Loops;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Simulation.Processes;

/// <summary>A node's log. Warnings go to the trace, and an actor that failed fails the run.</summary>
internal sealed class ProcessLog(SimulatedNode node) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= (node.Cluster.Trace is null ? LogLevel.Error : LogLevel.Warning);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        node.Cluster.Trace?.Note($"{node.Node} logs: {formatter(state, exception)}");
        if (exception is not null && eventId.Name is nameof(LoopLog.ActorFaulted) or nameof(LoopLog.InvariantBroken))
        {
            node.Cluster.Run.Faulted(exception);
        }
    }
}
