using Akka.Actor;
using Akka.Persistence;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Sends one request to a journal and collects the replies up to the last. A rejected write is a <see cref="NotSupportedException"/>.</summary>
internal sealed class JournalExchange(IActorRef journal, Func<IActorRef, object> request, Predicate<object> isLast, TaskCompletionSource<List<object>> done) : UntypedActor
{
    private readonly List<object> _replies = [];

    public static async Task<List<object>> RunAsync(
        ActorSystem system, IActorRef journal, Func<IActorRef, object> request, Predicate<object> isLast, TimeSpan timeout, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var done = new TaskCompletionSource<List<object>>(TaskCreationOptions.RunContinuationsAsynchronously);
#pragma warning disable AK1008 // A static method, called from outside any actor.
        IActorRef exchange = system.ActorOf(Props.Create<JournalExchange>(journal, request, isLast, done).WithDeploy(Deploy.Local));
#pragma warning restore AK1008
        try
        {
            return await done.Task.WaitAsync(timeout, cancellation).ConfigureAwait(false);
        }
        finally
        {
            system.Stop(exchange);
        }
    }

    protected override void PreStart() => journal.Tell(request(Self));

    protected override void OnReceive(object message)
    {
        Exception? failure = message switch
        {
            ReplayMessagesFailure failed => failed.Cause,
            WriteMessagesFailed failed => failed.Cause,
            WriteMessageRejected rejected => new NotSupportedException($"event {rejected.Persistent.SequenceNr} was rejected: {rejected.Cause.Message}", rejected.Cause),
            DeleteMessagesFailure failed => failed.Cause,
            _ => null,
        };
        _replies.Add(message);
        if (failure is not null)
        {
            done.TrySetException(failure);
        }
        else if (isLast(message))
        {
            done.TrySetResult(_replies);
        }
    }
}
