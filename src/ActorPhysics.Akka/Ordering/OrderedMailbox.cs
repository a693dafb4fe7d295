using System.Collections.Concurrent;
using ActorPhysics.Entities.Context;
using Akka.Actor;
using Akka.Actor.Scheduler;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;

namespace ActorPhysics.Akka.Ordering;

/// <summary>
/// The mailbox of an <see cref="OrderedActor"/>. Akka.NET would act on a <see cref="PoisonPill"/> without the actor,
/// whose earlier messages may still be under way. So the actor gets <see cref="StopWhenDone"/> in its place.
/// The mailbox is also the only part of an actor that runs on the sender's thread, where it finds the sender's
/// context.
/// </summary>
internal sealed class OrderedMailbox(Settings settings, Config config)
    : MailboxType(settings, config), IProducesMessageQueue<OrderedMailbox.PillQueue>
{
    /// <summary>Its path in the configuration, as akka-reference.conf defines it.</summary>
    public const string Id = "akka.actor.mailbox.actorphysics-ordered";

    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new PillQueue();

    internal sealed class PillQueue : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly ConcurrentQueue<(Envelope Envelope, CallContext? Context)> _messages = new();

        public bool HasMessages => !_messages.IsEmpty;

        public int Count => _messages.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            // Some dispatchers run an actor in the context of whoever woke it, which may be another tenant's request.
            bool isFromActor = ActorCell.GetCurrentSelfOrNoSender() is not null;
            _messages.Enqueue((envelope, isFromActor ? null : CallContext.Capture()));
        }

        public bool TryDequeue(out Envelope envelope)
        {
            bool hasMessage = _messages.TryDequeue(out (Envelope Envelope, CallContext? Context) next);
            envelope = next.Envelope.Message switch
            {
                PoisonPill or IScheduledTellMsg { Message: PoisonPill } =>
                    new Envelope(new StopWhenDone(), next.Envelope.Sender),
                IAutoReceivedMessage or IScheduledTellMsg or Flush => next.Envelope,
                var message when next.Context is { } context =>
                    new Envelope(new SentInContext(message, context), next.Envelope.Sender),
                _ => next.Envelope,
            };
            return hasMessage;
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (_messages.TryDequeue(out (Envelope Envelope, CallContext? Context) left))
            {
                deadletters.Enqueue(owner, left.Envelope);
            }
        }
    }
}

internal sealed record StopWhenDone;

internal sealed record SentInContext(object Message, CallContext Context);
