using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>
/// Drives one entity in a unit test, in virtual time and without a cluster. Its state and messages go through JSON and are checked as on a node. What a
/// handler throws reaches the test unchanged. For one caller at a time.
/// </summary>
public sealed class EntityTester<TEntity, TState>
    where TEntity : Entity<TState>
    where TState : class, new()
{
    private readonly EntityType _type = new EntityTypes { AddsOnDemand = true }.Require(typeof(TEntity));
    private readonly SortedDictionary<string, TimerRow> _timers = new(StringComparer.Ordinal);
    private readonly List<(Type? Entity, string Target, object Message)> _sent = [];
    private readonly List<object> _events = [];
    private readonly List<CallOptions> _callOptions = [];
    private readonly List<string> _cancelled = [];
    private readonly TesterSteps _steps = new();

    // The answers to steps that were given and have not been handled.
    private readonly List<StepAnswer> _arrived = [];
    private readonly TesterItems _items = new();
    private readonly HandlerServices _services;
    private readonly string _id;
    private ByteString _stored = ByteString.Empty;

    /// <param name="services">For the entity's constructor. A <see cref="TimeProvider"/> there reads the virtual time.</param>
    /// <param name="start">Midnight UTC on 1 January 2030 by default.</param>
    public EntityTester(string id = "test", IServiceProvider? services = null, DateTimeOffset? start = null) =>
        (_id, _services, Now) = (Names.RequireId(id), new HandlerServices(services, new VirtualClock(this)), start ?? new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));

    /// <summary>
    /// Hides the test's async locals from the handlers, as a node hides those of a caller, such as its culture and its <c>HttpContext</c>.
    /// <see cref="RequestValues"/> still arrive.
    /// </summary>
    public bool RequiresNodeParity { get; init; }

    public DateTimeOffset Now { get; private set; }

    /// <summary>A copy of the stored state; null if the entity does not exist.</summary>
    public TState? State => _stored.IsEmpty ? null : (TState)_type.Read(_id, _stored);

    /// <summary>The stored state. Set it to test that this build reads what another one stored.</summary>
    public string? Json
    {
        get => _stored.IsEmpty ? null : ByteString.CopyFrom(StateStamp.Remove(_stored.Span)).ToStringUtf8();
        set => _stored = ByteString.CopyFromUtf8(value ?? "");
    }

    /// <summary>When each pending timer is due. The expiry has an empty name.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> Timers => _timers.ToDictionary(each => each.Key, each => DueOf(each.Value), StringComparer.Ordinal);

    /// <summary>All messages and questions to entities so far. They are not delivered.</summary>
    public IReadOnlyList<(Type Entity, string Id, object Message)> Messages => [.. _sent.Where(each => each.Entity is not null).Select(each => (each.Entity!, each.Target, each.Message))];

    /// <summary>All events that were recorded so far, and not erased.</summary>
    public IReadOnlyList<object> Events => [.. _events];

    /// <summary>All calls to other systems so far.</summary>
    public IReadOnlyList<(string Destination, object Request)> Calls => [.. _sent.Where(each => each.Entity is null).Select(each => (each.Target, each.Message))];

    /// <summary>The options of each of the <see cref="Calls"/>.</summary>
    public IReadOnlyList<CallOptions> CallOptions => [.. _callOptions];

    /// <summary>The names of all calls that were cancelled so far.</summary>
    public IReadOnlyList<string> CancelledCalls => [.. _cancelled];

    /// <summary>The ids of all children that were cancelled so far.</summary>
    public IReadOnlyList<string> CancelledChildren => [.. _steps.CancelledChildren];

    /// <summary>Copies of the values in one of the entity's maps, in the order of their keys.</summary>
    public IReadOnlyDictionary<string, TValue> MapOf<TValue>(string name) => new OrderedDictionary<string, TValue>(
        ItemsOf<TValue>(name, isList: false).Select(item => KeyValuePair.Create(item.Key.ToStringUtf8(), item.Value)), StringComparer.Ordinal);

    /// <summary>Copies of the items in one of the entity's lists.</summary>
    public IReadOnlyList<TItem> ListOf<TItem>(string name) => [.. ItemsOf<TItem>(name, isList: true).Select(item => item.Value)];

    public async Task<TReply> AskAsync<TReply>(IRequest<TReply> request)
    {
        Handler handler = _type.HandlerOf(request);
        return (TReply)(await RunAsync(MessageOf(request), fired: null).ConfigureAwait(false)).Unwrap(handler.Reply)!;
    }

    public Task AskAsync(object request) => RunAsync(MessageOf(request), fired: null);

    /// <summary>Gives the entity the answer of another system or entity. In a process, it answers the oldest equal request of a step.</summary>
    public Task AnswerAsync<TRequest, TReply>(Answer<TRequest, TReply> answer)
        where TRequest : IRequest<TReply>
    {
        Message message = _steps.Address(MessageOf(_type.HandlerOf(answer).Name, answer), answer);
        _arrived.Add(new StepAnswer { Tag = message.StepTag, Time = (ulong)Now.ToUnixTimeMilliseconds() });
        return RunAsync(message, fired: null, HandlerCause.Message);
    }

    /// <summary>Gives the entity a <see cref="LateAnswer{TRequest, TReply}"/>.</summary>
    public Task AnswerLateAsync<TRequest, TReply>(Answer<TRequest, TReply> answer)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(answer);
        return RunAsync(MessageOf(_type.HandlerOf(new LateAnswer<TRequest, TReply>(answer)).Name, answer), fired: null, HandlerCause.Message);
    }

    /// <summary>Gives the entity the answers to an <c>AskAll</c>.</summary>
    public Task AnswerAllAsync<TRequest, TReply>(params IEnumerable<Answer<TRequest, TReply>> answers)
        where TRequest : IRequest<TReply>
    {
        var all = new Answers<TRequest, TReply>(answers);
        var message = new Message { Name = _type.HandlerOf(all).Name, Context = MessageContexts.Capture() };
        message.Parts.AddRange(all.Select(answer => MessageOf(name: "", answer)));
        return RunAsync(message, fired: null, HandlerCause.Message);
    }

    /// <summary>Starts the process as a parent's <c>Run</c> does.</summary>
    public Task StartAsChildAsync(object request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return RunAsync(TesterSteps.StartBy(request), fired: null, HandlerCause.Message);
    }

    /// <summary>Cancels the process as its parent does.</summary>
    public Task CancelAsChildAsync() => RunAsync(TesterSteps.Cancellation(), fired: null, HandlerCause.Message);

    /// <summary>How the child has ended, as its parent gets it. Null until then.</summary>
    public Answer<TRequest, TReply>? AnswerToParent<TRequest, TReply>()
        where TRequest : IRequest<TReply> => _steps.AnswerOf(_id) is { } end ? ServiceAnswers.Decode<TRequest, TReply>(end, mayBeNull: true) : null;

    /// <summary>Moves the time on, and fires the timers on the way. If a handler throws, the time stops there and the timer stays.</summary>
    public async Task AdvanceAsync(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        DateTimeOffset end = Now + time;
        await ContinueStepsAsync().ConfigureAwait(false);
        while (_timers.Values.MinBy(each => (each.Due, IsExpiry: each.Name == HandlerContext.Expiry)) is { } next && DueOf(next) <= end)
        {
            Now = DueOf(next) > Now ? DueOf(next) : Now;
            await RunAsync(next.Message, next, HandlerCause.Timer).ConfigureAwait(false);
        }

        Now = end;
    }

    private static DateTimeOffset DueOf(TimerRow timer) => DateTimeOffset.FromUnixTimeMilliseconds((long)timer.Due);

    private static CallOptions OptionsOf(Send call) => new()
    {
        IdempotencyKey = call.OwnKey.Length > 0 ? call.OwnKey : null,
        Name = call.Name.Length > 0 ? call.Name : null,
        Deadline = call.Deadline == 0
            ? null
            : DateTimeOffset.FromUnixTimeMilliseconds(Math.Min((long)call.Deadline, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())),
        IsUnordered = call.IsUnordered,
        LimitKey = call.LimitKey.Length > 0 ? call.LimitKey : null,
    };

    private static Message MessageOf<TRequest, TReply>(string name, Answer<TRequest, TReply> answer)
        where TRequest : IRequest<TReply>
    {
        Message message = ServiceRequests.ToMessage(name, answer.Request);
        message.Answer = ServiceAnswers.Encode(answer);
        message.Context = MessageContexts.Capture();
        return message;
    }

    private Message MessageOf(object request)
    {
        Message message = _type.HandlerOf(request).Encode(request);
        message.Context = MessageContexts.Capture();
        return message;
    }

    private IEnumerable<(ByteString Key, T Value)> ItemsOf<T>(string name, bool isList) =>
        _type.Collections.GetValueOrDefault(name) is { } declared && declared.IsList == isList && declared.Codec.Type == typeof(T)
            ? _items.Of(name).Select(item => (item.Key, (T)declared.Codec.Decode(item.Value.Span)!))
            : throw new ArgumentException(
                $"{typeof(TEntity).Name} declares no {(isList ? "list" : "map")} '{name}' of {typeof(T).Name}.", nameof(name));

    private WaitEnds ReadWaitEnds()
    {
        var ends = new WaitEnds { Answers = { _arrived } };
        if (_timers.TryGetValue(StepItems.DelayTimer, out TimerRow? delay))
        {
            ends.DelayDue = delay.Due;
        }

        return ends;
    }

    private async Task<CallReply> RunAsync(Message message, TimerRow? fired, HandlerCause cause = HandlerCause.Client)
    {
        CallReply reply = await CommitAsync(message, fired, cause).ConfigureAwait(false);
        await ContinueStepsAsync().ConfigureAwait(false);
        return reply;
    }

    private async Task ContinueStepsAsync()
    {
        while (_steps.NextOwnMessage() is { } own)
        {
            await CommitAsync(own, fired: null, HandlerCause.Message).ConfigureAwait(false);
        }
    }

    private async Task<CallReply> CommitAsync(Message message, TimerRow? fired, HandlerCause cause)
    {
        var copies = new HandlerRecord { ChildClasses = _steps.ChildClasses };
        var stored = new StoredState(_stored, Items: _items.Open());
        HandlerServices services = _services with { Cause = cause, WaitEnds = ReadWaitEnds() };
        Task<(Outcome, StoredState)> HandleAsync() => _type.RunAsync(_id, stored, message, services, copies).AsTask();
        (Outcome outcome, StoredState after) = await (RequiresNodeParity ? EmptyContext.RunAsync(HandleAsync) : HandleAsync()).ConfigureAwait(false);
        _stored = after.Bytes;
        _steps.ReleaseAnswers(outcome, _items);
        _items.Apply(outcome);
        if (outcome.Erases)
        {
            _events.Clear();
            _timers.Clear();
        }

        _events.AddRange(copies.Events);
        _sent.AddRange(copies.Sent);
        _arrived.RemoveAll(answer => answer.Tag == message.StepTag);
        _steps.Apply(message, outcome);
        _callOptions.AddRange(outcome.Sends.Where(send => send.HasDestination).Select(OptionsOf));
        _cancelled.AddRange(outcome.Sends.Where(send => send.HasCancel).Select(send => send.Cancel));
        if (fired is not null && !outcome.Erases)
        {
            ulong due = fired.Schedule is { } schedule ? Calendar.FindNext(schedule, fired.Due) : fired.Due + fired.PeriodMs;
            outcome.Timers.Insert(0, new TimerRow(fired) { Due = due, Message = due > fired.Due ? fired.Message : null });
        }

        foreach (TimerRow timer in outcome.Timers)
        {
            _timers.Remove(timer.Name);
            if (timer.Message is not null)
            {
                _timers.Add(timer.Name, timer);
            }
        }

        if (outcome.Deleted)
        {
            _timers.Clear();
        }

        return outcome.Reply;
    }

    private sealed class VirtualClock(EntityTester<TEntity, TState> tester) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => tester.Now;
    }
}
