using Akka.Actor;
using Akka.Actor.Scheduler;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;

namespace ActorPhysics.Akka.Ordering;

/// <summary>
/// The mailbox of an <see cref="OrderedActor"/>. Akka.NET would act on a <see cref="PoisonPill"/> without the actor,
/// whose earlier messages may still be under way. So the actor gets <see cref="StopWhenDone"/> in its place.
/// </summary>
internal sealed class OrderedMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<OrderedMailbox.PillQueue>
{
    /// <summary>Its path in the configuration, as akka-reference.conf defines it.</summary>
    public const string Id = "akka.actor.mailbox.actorphysics-ordered";

    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new PillQueue();

    internal sealed class PillQueue : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly UnboundedMessageQueue _messages = new();

        public bool HasMessages => _messages.HasMessages;

        public int Count => _messages.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope) => _messages.Enqueue(receiver, envelope);

        public bool TryDequeue(out Envelope envelope)
        {
            bool hasMessage = _messages.TryDequeue(out envelope);
            if (envelope.Message is PoisonPill or IScheduledTellMsg { Message: PoisonPill })
            {
                envelope = new Envelope(new StopWhenDone(), envelope.Sender);
            }

            return hasMessage;
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters) => _messages.CleanUp(owner, deadletters);
    }
}

internal sealed record StopWhenDone;
