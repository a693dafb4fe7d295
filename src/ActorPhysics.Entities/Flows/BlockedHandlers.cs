using System.Collections.Immutable;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Flows;

/// <summary>The handlers that were given up and still occupy a thread. A retry would most likely block one more. Thread-safe.</summary>
internal sealed class BlockedHandlers
{
    // Bounds the retries that differ, for example by a timestamp.
    private const int MostPerHandler = 4;

    private ImmutableArray<Run> _runs = [];

    /// <summary>Gives up a handler, and remembers it if it occupies a thread.</summary>
    public void Abandon(Flow flow, Message message, Exception reason)
    {
        ImmutableInterlocked.Update(ref _runs, runs => runs.Add(new Run(flow, message)).RemoveAll(run => !run.Flow.OccupiesThread));
        flow.Abandon(reason);
    }

    /// <summary>Whether the entity's handler must not start for this message.</summary>
    public bool HoldsBack(ByteString entity, Message message)
    {
        int blocked = 0;
        foreach (Run run in _runs)
        {
            bool isSameHandler = run.Flow.OccupiesThread && run.Flow.Entity == entity && run.Message.Name == message.Name;
            if (isSameHandler && (run.Message.Json == message.Json || ++blocked == MostPerHandler))
            {
                return true;
            }
        }

        return false;
    }

    private sealed record Run(Flow Flow, Message Message);
}
