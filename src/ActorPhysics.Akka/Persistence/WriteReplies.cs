using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Persistence;

/// <summary>The journal's side of Akka.Persistence's write protocol, without the tasks, circuit breaker and resequencer of <c>AsyncWriteJournal</c>.</summary>
internal static class WriteReplies
{
    public static List<IPersistentRepresentation> Events(this WriteMessages request)
    {
        List<IPersistentRepresentation> events = [];
        foreach (IPersistentEnvelope envelope in request.Messages)
        {
            if (envelope is AtomicWrite)
            {
                events.AddRange((IEnumerable<IPersistentRepresentation>)envelope.Payload);
            }
        }

        return events;
    }

    /// <summary>The first reply lets the actor send its next request, which must not be answered before this call has returned.</summary>
    /// <param name="failure">Null if all events are durable.</param>
    public static void Reply(this WriteMessages request, Exception? failure)
    {
        (IActorRef actor, int instance) = (request.PersistentActor, request.ActorInstanceId);
        actor.Tell(failure is null ? WriteMessagesSuccessful.Instance : new WriteMessagesFailed(failure, request.Messages.OfType<AtomicWrite>().Count()), ActorRefs.NoSender);
        foreach (IPersistentEnvelope envelope in request.Messages)
        {
            if (envelope is not AtomicWrite)
            {
                actor.Tell(new LoopMessageSuccess(envelope.Payload, instance), envelope.Sender);
                continue;
            }

            foreach (IPersistentRepresentation stored in (IEnumerable<IPersistentRepresentation>)envelope.Payload)
            {
                actor.Tell(failure is null ? new WriteMessageSuccess(stored, instance) : new WriteMessageFailure(stored, failure, instance), stored.Sender);
            }
        }
    }
}
