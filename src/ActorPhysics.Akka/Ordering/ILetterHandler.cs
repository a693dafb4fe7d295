using ActorPhysics.Entities.Context;
using Akka.Actor;

namespace ActorPhysics.Akka.Ordering;

/// <summary>A message that an <see cref="OrderedActor"/> has taken.</summary>
/// <param name="sender">Null if it has none.</param>
internal sealed class Letter(object message, IActorRef? sender, CallContext? context)
{
    /// <summary>
    /// How long a message that nobody awaits may wait out an outage. An entity's receipts last twice as long, so a
    /// repeat is still recognized.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private TaskCompletionSource? _handled;

    public object Message => message;

    public IActorRef? Sender => sender;

    /// <summary>That of the code which has sent it.</summary>
    public CallContext? Context => context;

    public bool IsAsked => sender?.Path.Elements is ["temp", ..];

    /// <summary>Call it and <see cref="MarkHandled"/> under the backlog's lock.</summary>
    public Task WhenHandled() => (_handled ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void MarkHandled() => _handled?.SetResult();
}

/// <summary>
/// Carries out the messages of an <see cref="OrderedActor"/>. Thread-safe, and used by any number of actors.
/// </summary>
internal interface ILetterHandler
{
    /// <summary>Hands a message that needs no order to another actor.</summary>
    bool TryForward(object message, IActorRef sender) => false;

    /// <summary>Messages with equal lanes keep their order, and others do not wait for each other.</summary>
    object LaneOf(object message);

    /// <summary>Names the receiver and the message for the log, as in "Wallet 'anna' did not confirm Debit".</summary>
    string DescribeFailure(Letter letter);

    /// <summary>Handles at least the first of a lane's next letters.</summary>
    /// <returns>The ended outcomes of as many letters as it has handled.</returns>
    Task<Task<object?>[]> HandleAsync(object lane, Letter[] letters);
}
