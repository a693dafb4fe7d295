using System.Collections.Immutable;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Flows;

/// <summary>The handlers that were given up and still occupy a thread. A retry would most likely block one more. Thread-safe.</summary>
internal sealed class BlockedHandlers
{
    // Bounds the retries that differ, for example by a timestamp.
    private const int MostPerHandler = 4;

    // Each try that fails stalls the entity for the whole time limit.
    private const int MostStatesPerRequest = 2;

    private ImmutableArray<Run> _runs = [];

    /// <summary>The entity's key and the request's name of each.</summary>
    public IEnumerable<(ByteString Entity, string Request)> Present =>
        _runs.Where(static run => run.Flow.OccupiesThread).Select(static run => (run.Flow.Entity!, run.Message.Name));

    /// <summary>Gives up a handler, and remembers it if it occupies a thread.</summary>
    public void Abandon(Flow flow, Message message, Exception reason)
    {
        ImmutableInterlocked.Update(ref _runs, runs => runs.Add(new Run(flow, message)).RemoveAll(run => !run.Flow.OccupiesThread));
        flow.Abandon(reason);
    }

    /// <summary>Whether the entity's handler must not start for this message.</summary>
    /// <param name="state">What it would run on, since a mended state may end the trouble. Null if unknown.</param>
    public bool HoldsBack(ByteString entity, Message message, ByteString? state)
    {
        // Every call asks, and a run that has ended stays listed. So other entities must not pay for the search.
        foreach (Run run in _runs)
        {
            if (run.Flow.OccupiesThread && run.Flow.Entity == entity)
            {
                return HasRunInTheWay(entity, message, state);
            }
        }

        return false;
    }

    private bool HasRunInTheWay(ByteString entity, Message message, ByteString? state)
    {
        Run[] ofHandler = [.. _runs.Where(
            run => run.Flow.OccupiesThread && run.Flow.Entity == entity && run.Message.Name == message.Name)];
        ByteString?[] tried =
            [.. ofHandler.Where(run => run.Message.Json == message.Json).Select(run => run.Flow.FirstState).Distinct()];
        return ofHandler.Length >= MostPerHandler || tried.Length >= MostStatesPerRequest
            || Array.Exists(tried, earlier => state is null || earlier == state);
    }

    private sealed record Run(Flow Flow, Message Message);
}
