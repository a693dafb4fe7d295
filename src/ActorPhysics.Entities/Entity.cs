using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities;

/// <summary>What all entities can do. Derive from <see cref="Entity{TState}"/>.</summary>
public abstract class Entity
{
    internal HandlerRun? CurrentRun { get; set; }

    internal HandlerContext Context => HandlerRun.Enter(CurrentRun);

    protected string Id => Context.Id;

    /// <summary>When this handler began.</summary>
    protected DateTimeOffset Now
    {
        get
        {
            Flow.Current?.HasReadTime = true;
            return Context.Now;
        }
    }

    /// <summary>
    /// Whether the entity was stored before this call. It is stored once a handler changes its state or a collection, or sets a timer.
    /// </summary>
    protected bool Exists => Context.Exists;

    internal WorkingCollection Open(IDurableCollection handle) => Context.Collections.Open(handle, enter: () => _ = Context);

    /// <summary>
    /// Declares a map, in a property of its own: <c>DurableMap&lt;Follower&gt; Followers => MapOf&lt;Follower&gt;("followers");</c>
    /// </summary>
    /// <param name="name">It is stored with the items, so it never changes.</param>
    protected DurableMap<TValue> MapOf<TValue>(string name)
        where TValue : notnull => new(this, Names.Require(name, "collection's name"));

    /// <summary>Declares a list, in a property of its own: <c>DurableList&lt;Line&gt; Ledger => ListOf&lt;Line&gt;("ledger");</c></summary>
    /// <inheritdoc cref="MapOf"/>
    protected DurableList<TItem> ListOf<TItem>(string name)
        where TItem : notnull => new(this, Names.Require(name, "collection's name"));

    /// <summary>Sets a durable timer, in place of any other of that name.</summary>
    /// <param name="message">This entity handles it when the timer fires.</param>
    /// <param name="period">Null to fire once. Periods that pass during an outage are skipped.</param>
    protected void SetTimer(string name, TimeSpan delay, object message, TimeSpan? period = null)
    {
        ArgumentNullException.ThrowIfNull(message);
        Context.SetTimer(Names.Require(name, "timer's name"), delay, message, period);
    }

    /// <summary>Sets a durable timer for an instant, in place of any other of that name. It fires at once if that has passed.</summary>
    /// <param name="message">This entity handles it when the timer fires.</param>
    protected void SetTimerAt(string name, DateTimeOffset instant, object message)
    {
        ArgumentNullException.ThrowIfNull(message);
        Context.SetTimerAt(Names.Require(name, "timer's name"), instant, message);
    }

    /// <summary>
    /// Sets a durable timer that fires by the calendar, in place of any other of that name. Times that pass during an outage are skipped.
    /// </summary>
    /// <param name="cron">
    /// Five fields, such as <c>0 9 * * MON-FRI</c>, or six that begin with the seconds. With a day of the month too, write the
    /// weekday as <c>&amp;FRI</c> if both must match, or as <c>|FRI</c> if either is enough.
    /// </param>
    /// <param name="timeZone">An IANA id, such as <c>Europe/Berlin</c>, or <c>UTC</c>. Every node must know it.</param>
    /// <param name="message">This entity handles it each time.</param>
    /// <exception cref="ArgumentException">The expression is malformed, ambiguous or never occurs, or the time zone is unknown.</exception>
    protected void SetCronTimer(string name, string cron, string timeZone, object message)
    {
        ArgumentNullException.ThrowIfNull(message);
        Context.SetCronTimer(Names.Require(name, "timer's name"), cron, timeZone, message);
    }

    /// <summary>The timer takes no effect after this call, even if it is due already.</summary>
    protected void CancelTimer(string name) => Context.CancelTimer(Names.Require(name, "timer's name"));

    /// <summary>Deletes the entity after a delay, in place of any earlier expiry. Null keeps it for good.</summary>
    protected void ExpireAfter(TimeSpan? delay)
    {
        if (delay is null)
        {
            Context.CancelTimer(HandlerContext.Expiry);
        }
        else
        {
            Context.SetTimer(HandlerContext.Expiry, delay.Value, message: null, period: null);
        }
    }

    /// <summary>Deletes the state, the collections and all timers when this handler returns. Its messages and calls are still sent.</summary>
    protected void Delete() => Context.Delete();

    /// <summary>Sends a message once this call is committed. It takes effect once, in order with this entity's other messages to that one.</summary>
    protected void Send<TEntity>(string id, object message)
        where TEntity : Entity => Context.Send(typeof(TEntity), id, message);

    /// <summary>
    /// Calls another system through the outbox, once this call is committed. For an <see cref="IRequest{TReply}"/> the entity must handle
    /// <see cref="Answer{TRequest, TReply}"/>. Any other request gets no answer, and becomes a dead letter if it fails for good.
    /// </summary>
    /// <param name="destination">The name of a deliverer or web service (docs/guide/entities-calls.md).</param>
    protected void Call(string destination, object request) => Context.Call(destination, request, options: null);

    /// <summary>Makes a call with a name, with a deadline or in no order.</summary>
    /// <inheritdoc cref="Call(string, object)"/>
    protected void Call(string destination, object request, CallOptions options) =>
        Context.Call(destination, request, options ?? throw new ArgumentNullException(nameof(options)));

    /// <summary>
    /// Lets no further attempt at the named call begin. Its answer still comes, and says whether it may have been carried out. Nothing happens if the
    /// call has ended. A running attempt is awaited, and its <see cref="CallAttempt.Cancellation"/> fires.
    /// </summary>
    protected void CancelCall(string name) => Context.CancelCall(Names.Require(name, "call's name"));
}

/// <summary>
/// A durable actor. Each method named <c>Handle</c> or <c>HandleAsync</c> handles the type of its one parameter. Every call gets a new instance from dependency
/// injection, so only <see cref="State"/> lasts. A handler may run more than once for one call, and one outcome counts. See docs/guide/entities.md.
/// </summary>
public abstract class Entity<TState> : Entity
    where TState : class, new()
{
    /// <summary>Change it in place or replace it. It is stored when the handler returns, and discarded if the handler throws.</summary>
    protected TState State
    {
        get => (TState)Context.State;
        set => Context.State = value ?? throw new ArgumentNullException(nameof(value), "To remove the state, call Delete.");
    }
}
