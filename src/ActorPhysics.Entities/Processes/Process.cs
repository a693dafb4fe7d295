using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// An entity that goes through named steps. Each method that returns a <see cref="Step"/> is one: it changes the state, and says what to wait for.
/// Only names are stored, and nothing is replayed. Handlers run at any time, as in every entity. See docs/guide/entities-processes.md.
/// </summary>
public abstract class Process<TState> : Entity<TState>
    where TState : ProcessState, new()
{
    private const int DefaultAtOnce = 16;

    private StepRunner Runner => Context.Process!;

    /// <summary>In a handler: starts the process, or interrupts what it waits for. The step runs at once.</summary>
    protected void MoveTo(Func<Step> step) => Runner.MoveTo(Runner.Type.StepOf(step));

    /// <summary>Goes on with another step, without waiting.</summary>
    protected Step GoTo(Func<Step> step) => new(Runner) { Next = Runner.Type.StepOf(step) };

    /// <summary>Ends the process in this step. Its state stays.</summary>
    protected Step End() => new(Runner);

    /// <summary>Waits until a condition holds. It is checked now, and after each handler.</summary>
    /// <param name="condition">A method of this class that only reads the state.</param>
    protected Step When(Func<bool> condition, Func<Step> then) =>
        new(Runner, new ConditionWait(Runner.Type.ConditionOf(condition), Runner.Type.StepOf(then)));

    /// <summary>Waits for a time. A negative delay has passed already.</summary>
    protected Step After(TimeSpan delay, Func<Step> then) => delay == Timeout.InfiniteTimeSpan || delay > DateTimeOffset.MaxValue.AddDays(-1) - Now
        ? throw new ArgumentOutOfRangeException(nameof(delay), "This delay never ends. To wait for ever, return only a condition or an answer.")
        : new(Runner, new DelayWait(delay, Runner.Type.StepOf(then)));

    /// <summary>Calls another system, and waits for its answer.</summary>
    /// <param name="then">A step that takes the request's <see cref="Answer{TRequest, TReply}"/>.</param>
    protected Step Call<TReply>(string destination, IRequest<TReply> request, Delegate then, CallOptions? options = null) =>
        Await(Context.PrepareCall(destination, request, options), request, then);

    /// <summary>Asks another entity, and waits for its answer without a time limit.</summary>
    /// <param name="then">A step that takes the request's <see cref="Answer{TRequest, TReply}"/>.</param>
    protected Step Ask<TEntity>(string id, object request, Delegate then)
        where TEntity : Entity => Await(Context.PrepareQuestion(typeof(TEntity), id, request, Timeout.InfiniteTimeSpan), request, then);

    /// <summary>Makes a call for each request, some at a time, and waits for all answers. See docs/guide/entities-children.md.</summary>
    /// <param name="then">A step that takes up to 256 <see cref="Answers{TRequest, TReply}"/>. With <paramref name="each"/>, it takes none.</param>
    /// <param name="each">A method that takes each <see cref="Answer{TRequest, TReply}"/> in the order of the requests, as a handler would.</param>
    /// <param name="atOnce">From 1 to 256.</param>
    protected Step CallAll<TRequest>(
        string destination,
        IEnumerable<TRequest> requests,
        Delegate then,
        Delegate? each = null,
        int atOnce = DefaultAtOnce,
        CallOptions? options = null)
        where TRequest : notnull =>
        new(Runner, new FanOutPlan(Context, then, each, atOnce).Calling(destination, options).For(requests.Cast<object>()));

    /// <summary>Makes a call for each request that the list has now. Until the step is left, the list can only grow.</summary>
    /// <inheritdoc cref="CallAll{TRequest}(string, IEnumerable{TRequest}, Delegate, Delegate, int, CallOptions)"/>
    protected Step CallAll<TRequest>(
        string destination,
        DurableList<TRequest> requests,
        Delegate then,
        Delegate? each = null,
        int atOnce = DefaultAtOnce,
        CallOptions? options = null)
        where TRequest : notnull => new(Runner, new FanOutPlan(Context, then, each, atOnce).Calling(destination, options).For(requests));

    /// <summary>Starts a new child process, and waits for its end. Its id begins with that of this process.</summary>
    /// <param name="request">An <see cref="IRequest{TReply}"/>, which the child takes by <c>Step Start(TRequest request)</c>.</param>
    /// <param name="then">A step that takes the request's <see cref="Answer{TRequest, TReply}"/>.</param>
    protected Step Run<TChild>(object request, Delegate then)
        where TChild : Entity => RunOne(typeof(TChild), id: null, request, then);

    /// <summary>Starts a child process under an id, and waits for its end. One that has begun before refuses.</summary>
    /// <inheritdoc cref="Run{TChild}(object, Delegate)"/>
    protected Step Run<TChild>(string id, object request, Delegate then)
        where TChild : Entity => RunOne(typeof(TChild), Names.RequireId(id), request, then);

    /// <summary>Starts a new child process for each request, some at a time, and waits until all have ended.</summary>
    /// <inheritdoc cref="CallAll{TRequest}(string, IEnumerable{TRequest}, Delegate, Delegate, int, CallOptions)"/>
    protected Step RunAll<TChild>(IEnumerable<object> requests, Delegate then, Delegate? each = null, int atOnce = DefaultAtOnce)
        where TChild : Entity => new(Runner, new FanOutPlan(Context, then, each, atOnce).Running(typeof(TChild)).For(requests));

    /// <summary>Starts a new child process for each request that the list has now. Until the step is left, the list can only grow.</summary>
    /// <inheritdoc cref="CallAll{TRequest}(string, IEnumerable{TRequest}, Delegate, Delegate, int, CallOptions)"/>
    protected Step RunAll<TChild>(IDurableList requests, Delegate then, Delegate? each = null, int atOnce = DefaultAtOnce)
        where TChild : Entity => new(Runner, new FanOutPlan(Context, then, each, atOnce).Running(typeof(TChild)).For(requests));

    /// <summary>Ends the process, and gives its parent the reply to the request that started it. Without a parent, it only ends.</summary>
    protected Step EndWith<TResult>(TResult result) => new(Runner) { End = Runner.Work.AsChild.ResultOf(result) };

    /// <summary>Ends the process, and gives its parent a failure. Without a parent, it only ends.</summary>
    /// <param name="reason">The parent gets its first 2,000 characters.</param>
    /// <param name="isInDoubt">By default the failure is in doubt if this process was cancelled, or has had an answer in doubt.</param>
    protected Step EndWithFailure(string reason, bool? isInDoubt = null) => new(Runner) { End = Runner.Work.AsChild.FailureOf(reason, isInDoubt) };

    /// <summary>The step to which a cancelled child moves. Its step's calls and children are cancelled already. Override it to compensate.</summary>
    protected virtual Step CancelledByParent() => End();

    private Step RunOne(Type child, string? id, object request, Delegate then) =>
        new(Runner, new FanOutPlan(Context, then, each: null, atOnce: 1, isSingle: true).Running(child, id).For([request]));

    private Step Await(PreparedSend send, object request, Delegate then) =>
        new(Runner, new AnswerWait(send, Runner.Type.StepOf(then, request.GetType())));
}
