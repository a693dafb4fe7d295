using System.Collections.Concurrent;
using Akka.Actor;

namespace ActorPhysics.Akka.Ordering;

/// <summary>The backlogs of all living <see cref="OrderedActor"/>s of a system. Thread-safe.</summary>
internal sealed class Backlogs
{
    private readonly ConcurrentDictionary<IActorRef, Backlog> _byActor = [];

    public bool AreEmpty => _byActor.All(each => each.Value.IsEmpty);

    public Backlog Of(IActorRef actor, Func<Backlog> create) => _byActor.GetOrAdd(actor, _ => create());

    public void Remove(IActorRef actor) => _byActor.TryRemove(actor, out _);

    /// <summary>
    /// Ends once the messages that the actors have by now are handled, including those in their mailboxes.
    /// </summary>
    public Task FlushAsync() => Task.WhenAll(_byActor.Select(each => FlushAsync(each.Key, each.Value)));

    private static Task<Task> FlushAsync(IActorRef actor, Backlog backlog)
    {
        var flush = new Flush(new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously));
        actor.Tell(flush, ActorRefs.NoSender);
        return Task.WhenAny(flush.Pending.Task.Unwrap(), backlog.Abandoned);
    }
}
