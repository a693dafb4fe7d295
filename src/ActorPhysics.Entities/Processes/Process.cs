using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// An entity that goes through named steps. Each method that returns a <see cref="Step"/> is one: it changes the state, and says what to wait for.
/// Only names are stored, and nothing is replayed. Handlers run at any time, as in every entity. See docs/entities-processes.md.
/// </summary>
public abstract class Process<TState> : Entity<TState>
    where TState : ProcessState, new()
{
    private StepRunner Run => Context.Process!;

    /// <summary>In a handler: starts the process, or interrupts what it waits for. The step runs at once.</summary>
    protected void MoveTo(Func<Step> step) => Run.MoveTo(Run.Type.StepOf(step));

    /// <summary>Goes on with another step, without waiting.</summary>
    protected Step GoTo(Func<Step> step) => new(Run) { Next = Run.Type.StepOf(step) };

    /// <summary>Ends the process in this step. Its state stays.</summary>
    protected Step End() => new(Run);

    /// <summary>Waits until a condition holds. It is checked now, and after each handler.</summary>
    /// <param name="condition">A method of this class that only reads the state.</param>
    protected Step When(Func<bool> condition, Func<Step> then) =>
        new(Run, new ConditionWait(Run.Type.ConditionOf(condition), Run.Type.StepOf(then)));

    /// <summary>Waits for a time. A negative delay has passed already.</summary>
    protected Step After(TimeSpan delay, Func<Step> then) => delay == Timeout.InfiniteTimeSpan || delay > DateTimeOffset.MaxValue.AddDays(-1) - Now
        ? throw new ArgumentOutOfRangeException(nameof(delay), "This delay never ends. To wait for ever, return only a condition or an answer.")
        : new(Run, new DelayWait(delay, Run.Type.StepOf(then)));

    /// <summary>Calls another system, and waits for its answer.</summary>
    /// <param name="then">A step that takes the request's <see cref="Answer{TRequest, TReply}"/>.</param>
    protected Step Call<TReply>(string destination, IRequest<TReply> request, Delegate then, CallOptions? options = null) =>
        Await(Context.PrepareCall(destination, request, options), request, then);

    /// <summary>Asks another entity, and waits for its answer without a time limit.</summary>
    /// <param name="then">A step that takes the request's <see cref="Answer{TRequest, TReply}"/>.</param>
    protected Step Ask<TEntity>(string id, object request, Delegate then)
        where TEntity : Entity => Await(Context.PrepareQuestion(typeof(TEntity), id, request, Timeout.InfiniteTimeSpan), request, then);

    private Step Await(PreparedSend send, object request, Delegate then) => new(Run, new AnswerWait(send, Run.Type.StepOf(then, request.GetType())));
}
