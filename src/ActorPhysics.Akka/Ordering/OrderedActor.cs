using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;

namespace ActorPhysics.Akka.Ordering;

/// <summary>
/// An actor whose messages are handled elsewhere, with the order and the stop of an ordinary actor. Akka.NET gives
/// it the <see cref="OrderedMailbox"/>, and refuses any other. See docs/design/actors.md.
/// </summary>
internal sealed class OrderedActor(Backlogs backlogs, ILetterHandler handler)
    : UntypedActor, IRequiresMessageQueue<OrderedMailbox.PillQueue>
{
    // A restarted actor keeps its backlog, as an ordinary one keeps its mailbox.
    private readonly Backlog _backlog =
        backlogs.Of(Context.Self, () => new Backlog(handler, Context.Self, Context.System));

    public static Props PropsOf(Backlogs backlogs, ILetterHandler handler) =>
        Props.Create(() => new OrderedActor(backlogs, handler)).WithDeploy(Deploy.Local).WithMailbox(OrderedMailbox.Id);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Flush flush:
                flush.Pending.SetResult(_backlog.WhenCaughtUp());
                break;
            case StopWhenDone:
                _backlog.StopTaking();
                _ = StopAfterAsync(_backlog.WhenCaughtUp(), (IInternalActorRef)Self);
                break;
            case SentInContext sent:
                _backlog.Add(sent.Message, Sender, sent.Context);
                break;
            default:
                _backlog.Add(message, Sender, context: null);
                break;
        }
    }

    protected override void PreRestart(Exception reason, object message)
    {
        // The base class would call PostStop.
    }

    protected override void PostStop()
    {
        backlogs.Remove(Self);
        _backlog.Abandon();
    }

    private static async Task StopAfterAsync(Task pending, IInternalActorRef self)
    {
        await pending.ConfigureAwait(false);
        self.Stop();
    }
}

/// <summary>
/// Asks an <see cref="OrderedActor"/> for a task that ends once all its earlier messages have been handled.
/// </summary>
internal sealed record Flush(TaskCompletionSource<Task> Pending)
    : INoSerializationVerificationNeeded, IDeadLetterSuppression;
