using System.Diagnostics.Tracing;

namespace ActorPhysics.Benchmarks.Causal;

/// <summary>The bytes that all sockets of this process have sent, from the runtime's own counter.</summary>
internal sealed class SocketBytes : EventListener
{
    private TaskCompletionSource<double>? _next;

    /// <summary>Waits for the counter's next sample.</summary>
    public Task<double> ReadAsync() => (_next = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    protected override void OnEventSourceCreated(EventSource eventSource)
    {
        if (eventSource.Name == "System.Net.Sockets")
        {
            EnableEvents(eventSource, EventLevel.Critical, EventKeywords.None, new Dictionary<string, string?> { ["EventCounterIntervalSec"] = "0.1" });
        }
    }

    protected override void OnEventWritten(EventWrittenEventArgs eventData)
    {
        if (eventData.Payload is [IDictionary<string, object> counter] && counter["Name"] is "bytes-sent")
        {
            _next?.TrySetResult((double)counter["Mean"]);
        }
    }
}
