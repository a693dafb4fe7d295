using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Notes in a transaction's events in which order they were recorded, and what it had read. See docs/design/events.md.</summary>
internal sealed class RecordedEvents
{
    private readonly List<(EntityCopy Copy, Outcome Outcome)> _calls = [];

    /// <summary>Null unless the event is the first of a call in a transaction.</summary>
    public static EventPlace? PlaceOf(Message recorded) =>
        recorded.Parts is [var part] && GeneratedMessages.TryParse(EventPlace.Parser, part.Json.Span, out EventPlace? place) ? place : null;

    public void Add(EntityCopy copy, Outcome outcome)
    {
        if (outcome.Events.Count > 0)
        {
            _calls.Add((copy, outcome));
        }
    }

    /// <summary>Appends the events of a handler's calls.</summary>
    public void AddAll(RecordedEvents inner, Func<ByteString, EntityCopy> copyOf) =>
        _calls.AddRange(inner._calls.Select(call => (copyOf(call.Copy.Key), call.Outcome)));

    /// <summary>A reader follows one entity type, so each type's events are counted apart.</summary>
    /// <param name="seen">The entities that the transaction has read.</param>
    public void WritePlaces(IEnumerable<EntityCopy> seen, ClientRuntime runtime)
    {
        foreach (IGrouping<string, (EntityCopy Copy, Outcome Outcome)> calls in _calls.GroupBy(call => TypeOf(call.Copy), StringComparer.Ordinal))
        {
            // The feed itself shows what came before in an entity that has recorded.
            IEnumerable<EntityCopy> onlyRead = seen.Where(copy => TypeOf(copy) == calls.Key).Except(calls.Select(call => call.Copy));
            var place = new EventPlace
            {
                Transaction = runtime.NextId() | 1,
                Total = calls.Sum(call => call.Outcome.Events.Count),
                Reads = { onlyRead.Select(ReadOf) },
            };
            foreach ((EntityCopy copy, Outcome outcome) in calls)
            {
                place.Count = outcome.Events.Count;
                outcome.Events[0].Parts.Add(new Message { Json = place.ToByteString() });
                copy.LastRecorder = place.Transaction;
                place.First += place.Count;
                place.Reads.Clear();
            }
        }

        _calls.Clear();
    }

    private static StateRead ReadOf(EntityCopy copy)
    {
        var read = new StateRead
        {
            KeyHash = HashPoint.Of(copy.Key.Span).Value,
            ChangedAt = copy.Row!.ChangedAt,
            Transaction = copy.LastRecorder,
        };
        if (EntityEnvelope.HasPartition(copy.Key))
        {
            read.PlaceHash = HashPoint.Of(EntityEnvelope.PlaceOf(copy.Key.Span)).Value;
        }

        return read;
    }

    private static string TypeOf(EntityCopy copy) => Encoding.UTF8.GetString(EntityRequests.TypeOf(copy.Key.Span));
}
