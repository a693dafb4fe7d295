using ActorPhysics.Akka.Persistence;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Keeps a node's events in memory. Unlike Akka's own memory journal it refuses a sequence number twice, as a node requires.</summary>
internal sealed class MemoryJournalPlugin : WriteJournalBase
{
    private readonly Dictionary<string, Events> _streams = new(StringComparer.Ordinal);

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages request:
                request.Reply(Write(request.Events()));
                return true;
            case ReplayMessages request:
                Replay(request);
                return true;
            case DeleteMessagesTo request:
                EventsOf(request.PersistenceId).Kept.RemoveAll(stored => stored.Number <= request.ToSequenceNr);
                request.PersistentActor.Tell(new DeleteMessagesSuccess(request.ToSequenceNr), ActorRefs.NoSender);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Returns why the events are refused, or null.</summary>
    private InvalidOperationException? Write(List<IPersistentRepresentation> events)
    {
        if (events is [var first, ..] && first.SequenceNr <= EventsOf(first.PersistenceId).Highest)
        {
            return new InvalidOperationException($"{first.PersistenceId} has an event {first.SequenceNr} already");
        }

        foreach (IPersistentRepresentation each in events)
        {
            Events stream = EventsOf(each.PersistenceId);
            stream.Kept.Add((each.SequenceNr, new StoredMessage(each.Payload)));
            stream.Highest = each.SequenceNr;
        }

        return null;
    }

    private void Replay(ReplayMessages request)
    {
        Events stream = EventsOf(request.PersistenceId);
        IEnumerable<(long, StoredMessage)> wanted = stream.Kept
            .Where(stored => stored.Number >= request.FromSequenceNr && stored.Number <= request.ToSequenceNr)
            .Take(int.CreateSaturating(request.Max));
        foreach ((long number, StoredMessage stored) in wanted)
        {
            request.PersistentActor.Tell(new ReplayedMessage(new Persistent(stored.Read(), number, request.PersistenceId)), ActorRefs.NoSender);
        }

        request.PersistentActor.Tell(new RecoverySuccess(stream.Highest), ActorRefs.NoSender);
    }

    private Events EventsOf(string persistenceId) => _streams.GetValueOrDefault(persistenceId) ?? (_streams[persistenceId] = new Events());

    private sealed class Events
    {
        public List<(long Number, StoredMessage Message)> Kept { get; } = [];

        public long Highest { get; set; }
    }
}
