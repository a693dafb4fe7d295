using System.Collections.Concurrent;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Services;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Types;

/// <summary>What one run of a handler sees and asks for.</summary>
internal sealed class HandlerContext(EntityType type, string id, DateTimeOffset now, bool exists, object state)
{
    /// <summary>The timer of <c>ExpireAfter</c>. No other timer has an empty name.</summary>
    public const string Expiry = "";

    private static readonly TimeSpan ShortestPeriod = TimeSpan.FromMilliseconds(10);
    private static readonly ConcurrentDictionary<Type, bool> Losable = [];

    // The state when the handler called Delete; null if it has not.
    private ByteString? _deleted;
    private WorkingCollections? _collections;

    public EntityType Type => type;
    public string Id => id;
    public DateTimeOffset Now => now;
    public bool Exists => exists;
    public object State
    {
        get;
        set
        {
            field = value;
            Process?.CopyStepTo((ProcessState)value);
        }
    } = state;

    /// <summary>The state before the handler.</summary>
    public ByteString Stored { get; init; } = ByteString.Empty;

    /// <summary>Whether a timer or an item creates the entity, even if its state stays as it is.</summary>
    public bool Begins => !exists
        && (Outcome.Timers.Any(static timer => timer.Message is not null) || _collections is { HasItemAtHand: true }
            || Outcome.Collections.Any(static edits => edits.Items.Any(static item => !item.Value.IsEmpty)));

    /// <summary>Null unless the entity is a process.</summary>
    public StepRunner? Process { get; set; }
    public Outcome Outcome { get; } = new();

    /// <summary>As the handler finds them, or as its erasure has left them.</summary>
    public EntityItems Items { get; set; } = EntityItems.None;

    /// <exception cref="InvalidOperationException">The handler has called <see cref="Delete"/>.</exception>
    public WorkingCollections Collections => Outcome.Deleted
        ? throw new InvalidOperationException("The collections are gone after Delete. Read them before it.")
        : _collections ??= new WorkingCollections(type, Items);

    /// <summary>Null except in a unit test.</summary>
    public HandlerRecord? Copies { get; init; }

    /// <summary>Of the message that is handled.</summary>
    public MessageContext? Cause { get; init; }

    public WorkSource Source { get; init; }

    /// <inheritdoc cref="HandlerServices.Entities"/>
    public EntityClient? Entities { get; init; }

    public ILogger? Logger { get; init; }

    public TenantRule Tenants { get; init; } = TenantRule.ByConvention;

    public ulong NowMs => (ulong)Math.Max(0, now.ToUnixTimeMilliseconds());

    /// <param name="message">Null deletes the entity.</param>
    public void SetTimer(string name, TimeSpan delay, object? message, TimeSpan? period)
    {
        ArgumentOutOfRangeException.ThrowIfEqual(delay, Timeout.InfiniteTimeSpan);
        ArgumentOutOfRangeException.ThrowIfLessThan(period ?? ShortestPeriod, ShortestPeriod, nameof(period));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(period ?? default, DateTimeOffset.MaxValue - now, nameof(period));
        Outcome.Timers.Add(new TimerRow
        {
            Name = name,
            Message = message is null ? new Message() : Encode(type, message),
            Due = RoundedUp(now + delay - DateTimeOffset.UnixEpoch),
            PeriodMs = RoundedUp(period ?? default),
            SetAt = NowMs,
        });
    }

    public void SetTimerAt(string name, DateTimeOffset instant, object message) => Outcome.Timers.Add(new TimerRow
    {
        Name = name,
        Message = Encode(type, message),
        Due = RoundedUp(instant - DateTimeOffset.UnixEpoch),
    });

    public void SetCronTimer(string name, string cron, string timeZone, object message) =>
        SetCronTimer(name, Calendar.Parse(cron, timeZone, NowMs, out ulong due), due, message);

    public void SetCronTimer(string name, Schedule schedule, ulong due, object message) => Outcome.Timers.Add(new TimerRow
    {
        Name = name,
        Message = Encode(type, message),
        Due = due,
        SetAt = NowMs,
        Schedule = schedule,
    });

    public void Delete()
    {
        Process?.Work.OnDeleted();
        _deleted = type.StateCodec.Encode(State, maxBytes: int.MaxValue);
        Outcome.Deleted = true;
        Outcome.Timers.Clear();
    }

    /// <inheritdoc cref="WorkingCollections.Finish"/>
    public EntityItems FinishCollections()
    {
        EntityItems after = _collections?.Finish(Outcome) ?? Items;
        return Process?.Work.FinishCollections(after) ?? after;
    }

    public void RequireNoChangeAfterDelete()
    {
        if (Outcome.Timers.Any(timer => timer.Message is not null) || _deleted != type.StateCodec.Encode(State, maxBytes: int.MaxValue))
        {
            throw new InvalidOperationException(Outcome.Erases
                ? "A change of the state or a timer after Erase would be lost. To go on with a new state, call EraseAndKeep."
                : "A change of the state or a timer after Delete would be lost. To start afresh, assign a new State instead.");
        }
    }

    public HandlerChanges ChangesSoFar() => new(
        type.StateCodec.Write(State).Json,
        Outcome.Sends.Count + Outcome.Timers.Count + Outcome.Events.Count + (_collections?.Changes ?? 0),
        Outcome.Deleted);

    public void CancelTimer(string name) => Outcome.Timers.Add(new TimerRow { Name = name });

    public void Send(Type entity, string to, object message) => Add(Prepare(entity, to, message));

    public void Add(PreparedSend send) => Outcome.Sends.Add(Note(send));

    public void Ask(Type entity, string to, object request, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(request);
        RequireHandler(request.GetType(), Handler.AnswerName(request.GetType()));
        Add(PrepareQuestion(entity, to, request, timeout));
    }

    public void AskAll(Type entity, Type request, (string Id, object Request)[] requests, TimeSpan timeout)
    {
        string name = Handler.AnswersName(request);
        RequireHandler(request, name);
        if (Array.Find(requests, each => each.Request?.GetType() != request) is { Id: not null } other)
        {
            throw new ArgumentException($"The request to '{other.Id}' is no plain {request.Name}.", nameof(requests));
        }

        var answers = new Send { Entity = type.KeyOf(id), Message = new Message { Name = name, Context = MessageContexts.Capture(Cause) } };
        answers.Questions.AddRange(requests.Select(each => Note(PrepareQuestion(entity, each.Id, each.Request, timeout))));
        foreach (Send question in answers.Questions)
        {
            question.Message.Context = null;
        }

        int bytes = answers.Questions.Sum(question => question.Message.Json.Length);
        if (requests.Length > EntityRequests.MaxQuestions || bytes > EntityRequests.MaxValueBytes)
        {
            throw new EntityException(
                EntityFailure.TooLarge,
                $"AskAll takes up to {EntityRequests.MaxQuestions} requests of together {EntityRequests.MaxValueBytes} bytes, "
                + $"not {requests.Length} of {bytes}.");
        }

        Outcome.Sends.Add(answers);
    }

    public void Record(object happened)
    {
        Message recorded = EventCodec.Encode(happened);
        recorded.Context = MessageContexts.Capture(Cause);
        Outcome.Events.Add(recorded);
        Copies?.Events.Add(EventCodec.Decode(happened.GetType(), recorded));
    }

    public void Erase(bool cancelsCalls)
    {
        Delete();
        Outcome.Erases = true;
        Outcome.Events.Clear();
        Copies?.Events.Clear();
        Outcome.CancelsCalls |= cancelsCalls;

        // A plain message to itself is how programs without EraseAndKeep go on with an anonymous state.
        foreach (Send send in Outcome.Sends.Where(send => send.Entity != type.KeyOf(id) || send.Questions.Count > 0))
        {
            send.AfterErasure = ErasedAnswers.Answered;
        }
    }

    public void EraseAndKeep(object kept, bool cancelsCalls)
    {
        Erase(cancelsCalls);
        foreach (Send send in Outcome.Sends)
        {
            send.AfterErasure = ErasedAnswers.Answered;
        }

        Outcome.ClearDeleted();
        _collections = null;
        Items = EntityItems.None;
        State = kept;
        Process?.EndWaits();
    }

    public void Call(string destination, object request, CallOptions? options)
    {
        PreparedSend call = PrepareCall(destination, request, options);
        if (call.Send.WantsAnswer)
        {
            type.RequireMethod(call.Send.Message.Name);
        }

        Add(call);
    }

    public PreparedSend PrepareCall(string destination, object request, CallOptions? options)
    {
        ArgumentNullException.ThrowIfNull(request);
        RequireDestination(destination);
        bool wantsAnswer = Handler.ReplyTypeOf(request.GetType()) is not null;
        string name = wantsAnswer ? Handler.AnswerName(request.GetType()) : request.GetType().Name;
        Message message = ServiceRequests.ToMessage(name, request);
        message.Context = MessageContexts.Capture(Cause);
        var call = new Send
        {
            Destination = destination,
            Message = message,
            WantsAnswer = wantsAnswer,
            Name = options?.Name is null ? "" : Names.Require(options.Name, "call's name"),
            Deadline = options?.Deadline is { } deadline ? Math.Max(1, RoundedUp(deadline - DateTimeOffset.UnixEpoch)) : 0,
            IsUnordered = options?.IsUnordered ?? false,
            OwnKey = options?.IdempotencyKey is { } own ? SentKeys.Of(own) : "",
            LimitKey = options?.LimitKey is { } key ? Names.Require(key, "call's limit key") : TenantUnderLimit(destination),
            Subject = SubjectOf(request),
            OutlastsErasure = !MayBeLost(request),
            MayBeLost = MayBeLost(request),
        };
        call.IsLimitedByTenant = options?.LimitKey is null && call.LimitKey.Length > 0;
        object? copy = Copies is null ? null : ServiceRequests.Read(request.GetType(), message.Json.Memory);
        return new PreparedSend(call, Entity: null, destination, copy);
    }

    public PreparedSend PrepareQuestion(Type entity, string to, object request, TimeSpan timeout)
    {
        PreparedSend question = Prepare(entity, to, request);
        question.Send.WantsAnswer = true;
        if (timeout != Timeout.InfiniteTimeSpan)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, DateTimeOffset.MaxValue - now);
            question.Send.Deadline = Math.Max(1, RoundedUp(now + timeout - DateTimeOffset.UnixEpoch));
        }

        return question;
    }

    /// <exception cref="RefusedException">The receiver belongs to another tenant.</exception>
    public void RequireReach(EntityType receiver, string to)
    {
        if (Tenants.KeepsApart && !receiver.Rules.IsSharedByTenants)
        {
            Tenants.RequireReach(type.Rules.IsSharedByTenants ? null : id, receiver.Name, Names.RequireId(to));
        }
    }

    public void CancelCall(string name) => Outcome.Sends.Add(new Send { Cancel = name });

    public Message Encode(EntityType receiver, object message)
    {
        Message encoded = receiver.HandlerOf(message).Encode(message);
        encoded.Context = MessageContexts.Capture(Cause);
        return encoded;
    }

    private PreparedSend Prepare(Type entity, string to, object message)
    {
        EntityType target = type.Types.Require(entity);
        RequireReach(target, to);
        var send = new Send
        {
            Entity = target.KeyOf(to),
            Message = Encode(target, message),
            Subject = SubjectOf(message),
            OutlastsErasure = !MayBeLost(message),
            MayBeLost = MayBeLost(message),
        };
        return new PreparedSend(send, entity, to, Copies is null ? null : target.HandlerOf(message).Decode(send.Message));
    }

    /// <summary>It lets the shard count each tenant's backlog. Where it is empty, the leader still finds the tenant in the request values.</summary>
    private string TenantUnderLimit(string destination) =>
        RequestValues.Current is { } values && Entities?.Caller is { } caller && caller.MayBeLimited(destination)
        && caller.Tenants.TenantIn(values) is { Length: <= Names.MaxBytes } tenant
            ? tenant
            : "";

    private Send Note(PreparedSend prepared)
    {
        Copies?.Sent.Add((prepared.Entity, prepared.Target, prepared.Copy!));
        return prepared.Send;
    }

    private void RequireHandler(Type request, string answer)
    {
        if (Handler.ReplyTypeOf(request) is null)
        {
            throw new ArgumentException($"{request.Name} has no reply to wait for. Make it an IRequest<T>, or use Send.", nameof(request));
        }

        type.RequireMethod(answer);
    }

    public static string RequireDestination(string destination) => OwedQueues.IsOfEntities(Names.Require(destination, "destination"))
        ? throw new ArgumentOutOfRangeException(nameof(destination), $"'{destination}' names a queue of the entities, and no other system.")
        : destination;

    public static string SubjectOf(object message) => message is IHasSubject about ? Names.Require(about.Subject, "subject") : "";

    private static bool MayBeLost(object message) => Losable.GetOrAdd(
        message.GetType(),
        static each => each.IsDefined(typeof(MayBeLostOnErasureAttribute), inherit: false)
            && !each.IsDefined(typeof(OutlastsErasureAttribute), inherit: false));

    private static ulong RoundedUp(TimeSpan time) => (ulong)Math.Max(0, (time.Ticks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond);
}
