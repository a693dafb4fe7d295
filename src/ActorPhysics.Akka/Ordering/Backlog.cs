using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Machines;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Context;
using Akka.Actor;
using Akka.Event;

namespace ActorPhysics.Akka.Ordering;

/// <summary>
/// The messages that one <see cref="OrderedActor"/> has taken and not answered yet. Invariant: a lane has at most one
/// call of the handler under way, and is answered in order. Thread-safe.
/// </summary>
internal sealed class Backlog(ILetterHandler handler, IActorRef self, ActorSystem system)
{
    private const int MaxOffered = 1024;

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, self);
    private readonly Lock _gate = new();
    private readonly Dictionary<object, Lane> _lanes = [];
    private readonly TaskCompletionSource _abandoned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isTaking = true;

    /// <summary>Ends when the actor has stopped.</summary>
    public Task Abandoned => _abandoned.Task;

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _lanes.Count == 0;
            }
        }
    }

    public void Add(object message, IActorRef sender, CallContext? context)
    {
        bool hasSender = !sender.IsNobody() && !sender.Equals(system.DeadLetters);
        var letter = new Letter(message, hasSender ? sender : null, context);
        if (!_isTaking)
        {
            Bury(letter);
            return;
        }

        if (handler.TryForward(message, sender))
        {
            return;
        }

        object key = handler.LaneOf(message);
        Lane? lane;
        bool isIdle;
        lock (_gate)
        {
            isIdle = !_lanes.TryGetValue(key, out lane);
            lane ??= _lanes[key] = new Lane();
            lane.Letters.Enqueue(letter);
            lane.Last = letter;
        }

        if (isIdle)
        {
            _ = RunAsync(key, lane);
        }
    }

    /// <summary>Makes all further messages dead letters.</summary>
    public void StopTaking() => _isTaking = false;

    /// <summary>Ends once the messages that have been added by now are answered.</summary>
    public Task WhenCaughtUp()
    {
        lock (_gate)
        {
            return Task.WhenAll(_lanes.Values.Select(lane => lane.Last!.WhenHandled()));
        }
    }

    /// <summary>The actor has stopped. What the handler has got goes on, and the rest becomes dead letters.</summary>
    public void Abandon()
    {
        List<Letter> unsent = [];
        lock (_gate)
        {
            _abandoned.TrySetResult();
            foreach (Lane lane in _lanes.Values)
            {
                unsent.AddRange(lane.Letters.Skip(lane.Offered));
                lane.Letters = new Queue<Letter>(lane.Letters.Take(lane.Offered));
            }
        }

        if (unsent.Count > 0)
        {
            _log.Warning(
                "The actor has stopped before it could pass on {0} messages, which are now dead letters", unsent.Count);
            unsent.ForEach(Bury);
        }
    }

    private async Task RunAsync(object key, Lane lane)
    {
        int limit = MaxOffered;
        for (Letter[] offered = Advance(key, lane, handled: 0, limit); offered.Length > 0;)
        {
            Task<object?>[] outcomes = await HandleAsync(key, offered).ConfigureAwait(false);
            for (int place = 0; place < outcomes.Length; place++)
            {
                Answer(offered[place], outcomes[place]);
            }

            // Letters that are offered in vain, as to a slow handler, would be encoded and sent many times.
            limit = Math.Min(MaxOffered, 2 * (outcomes.Length < offered.Length ? outcomes.Length : limit));
            offered = Advance(key, lane, outcomes.Length, limit);
        }
    }

    private async Task<Task<object?>[]> HandleAsync(object key, Letter[] letters)
    {
        try
        {
            return await handler.HandleAsync(key, letters).ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            return [Task.FromException<object?>(fault)];
        }
    }

    /// <summary>Removes the handled letters, and the lane if it has no others.</summary>
    /// <returns>The next letters.</returns>
    private Letter[] Advance(object key, Lane lane, int handled, int limit)
    {
        lock (_gate)
        {
            for (int count = 0; count < handled; count++)
            {
                lane.Letters.Dequeue().MarkHandled();
            }

            while (Abandoned.IsCompleted && lane.Letters.TryDequeue(out Letter? left))
            {
                Bury(left);
            }

            Letter[] next = [.. lane.Letters.Take(limit)];
            lane.Offered = next.Length;
            if (next.Length == 0)
            {
                _lanes.Remove(key);
            }

            return next;
        }
    }

    private void Answer(Letter letter, Task<object?> outcome)
    {
        try
        {
            // Akka.NET cannot send null.
            object reply = outcome.GetAwaiter().GetResult() ?? new Status.Success(null);
            letter.Sender?.Tell(reply, self);
        }
        catch (Exception fault)
        {
            Fail(letter, fault);
        }
    }

    private void Fail(Letter letter, Exception fault)
    {
        // An actor that only tells may ignore all replies. A refusal is the entity's own answer, though.
        if (letter.Sender is null || !(letter.IsAsked || fault is RefusedException))
        {
            _log.Warning(fault, "{0}, which was told to it", handler.DescribeFailure(letter));
        }

        if (letter.Sender is null)
        {
            Bury(letter);
            return;
        }

        bool isPortable = fault is RefusedException or EntityException || letter.Sender.Path.Address.HasLocalScope;
        bool mayHaveTakenEffect = fault is not (
            RequestException { MayHaveTakenEffect: false } or OperationException { MayHaveTakenEffect: false });
        Exception cause = isPortable ? fault : new RemoteRequestException(fault.Message, mayHaveTakenEffect);
        letter.Sender.Tell(new Status.Failure(cause), self);
    }

    private void Bury(Letter letter) =>
        system.DeadLetters.Tell(
            new DeadLetter(letter.Message, letter.Sender ?? system.DeadLetters, self), letter.Sender);

    private sealed class Lane
    {
        public Queue<Letter> Letters { get; set; } = [];

        public Letter? Last { get; set; }

        /// <summary>How many of the first letters the handler has at present.</summary>
        public int Offered { get; set; }
    }
}
