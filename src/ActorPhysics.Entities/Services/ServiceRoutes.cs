using ActorPhysics.Actors.Ports;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Entities.Services;

/// <summary>A destination that gives each request to the function or web service for exactly its type. Filled before the node starts.</summary>
internal sealed class ServiceRoutes(string destination) : IEffectDeliverer
{
    private readonly Dictionary<Type, Route> _routes = [];

    // A call that wants no answer is stored with only the name of its class.
    private readonly Dictionary<string, Route> _unansweredRoutes = new(StringComparer.Ordinal);

    private delegate Task<DeliveryResult> Route(EffectDelivery delivery, CancellationToken cancellation);

    public IEnumerable<Type> Requests => _routes.Keys;

    public static ServiceRoutes Of(EffectDeliverers effects, string destination)
    {
        if (!effects.TryGet(destination, out IEffectDeliverer? deliverer))
        {
            deliverer = new ServiceRoutes(destination);
            effects.Add(destination, deliverer);
        }

        return deliverer as ServiceRoutes
            ?? throw new ArgumentException($"The destination '{destination}' has a deliverer for all requests already.", nameof(destination));
    }

    public void AddFunction<TRequest, TReply>(Func<TRequest, string, CancellationToken, Task<TReply>> function) =>
        Add(typeof(TRequest), (delivery, cancellation) => CallAsync(function, delivery, cancellation));

    /// <summary>Only such a function hears of a cancellation. The other kind is promised that its attempt is awaited.</summary>
    public void AddFunction<TRequest, TReply>(Func<TRequest, CallAttempt, Task<TReply>> function) => Add(typeof(TRequest), async (delivery, limit) =>
    {
        CancellationToken cancelled = (delivery.Call as RunningCall)?.ListenForCancellation() ?? CancellationToken.None;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit, cancelled);
        using var progress = ProgressReporter.Begin(delivery);
        var attempt = new CallAttempt(delivery, either.Token) { Progress = progress };
        return await CallAsync<TRequest, TReply>((request, _, _) => function(request, attempt), delivery, either.Token).ConfigureAwait(false);
    });

    public void AddWebService<TRequest, TReply>(HttpService<TRequest> service)
    {
        var route = new HttpServiceRoute<TRequest, TReply>(service);

        // Such a service gets the body as it is, even if this build cannot read the request.
        bool needsRequest = service is not { Json: null, Path: null, Configure: null };
        Add(typeof(TRequest), (delivery, cancellation) =>
            route.DeliverAsync(needsRequest ? RequestOf<TRequest>(delivery) : default!, delivery, cancellation));
    }

    public async Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
    {
        if (RouteOf(delivery.Request) is { } route)
        {
            try
            {
                return await route(delivery, cancellation).ConfigureAwait(false);
            }
            catch (UnreadableRequestException fault)
            {
                return DeliveryResult.NotStarted($"The call waits for another build. {fault.Message}");
            }
        }

        string types = string.Join(", ", _routes.Keys.Select(type => type.ToString()).Order(StringComparer.Ordinal));
        string reason = $"The destination '{destination}' takes {types}, but not {delivery.Request?.Name ?? "an effect without a type"}.";

        // An earlier leader may have had a build that took the request, and a build that does not know the request may soon be replaced.
        return delivery.IsUnknownToBuild ? DeliveryResult.NotStarted(reason)
            : delivery.IsUnderFirstLeader ? DeliveryResult.Refused(reason)
            : DeliveryResult.Failed(reason);
    }

    private static Task<DeliveryResult> CallAsync<TRequest, TReply>(
        Func<TRequest, string, CancellationToken, Task<TReply>> function, EffectDelivery delivery,
        CancellationToken cancellation) =>
        KeyScope.AttemptAsync(delivery.IdempotencyKey.ToString(), () => RunAsync(function, delivery, cancellation));

    private static async Task<DeliveryResult> RunAsync<TRequest, TReply>(
        Func<TRequest, string, CancellationToken, Task<TReply>> function, EffectDelivery delivery, CancellationToken cancellation)
    {
        AttemptHistory history = delivery.History ?? new AttemptHistory();
        var watch = EffectWatch.Begin();
        RefusedException refusal;
        history.Begin();
        try
        {
            TReply reply =
                await function(RequestOf<TRequest>(delivery), delivery.Key, cancellation).ConfigureAwait(false);
            history.NoteAccepted();
            return delivery.MaxAnswerBytes == 0 ? DeliveryResult.Delivered : ServiceAnswers.Done(reply);
        }
        catch (RefusedException thrown)
        {
            refusal = thrown;
        }
        catch (RetryLaterException later)
        {
            return DeliveryResult.Thrown(later) with { Reason = later.Message, RetryAfter = later.Pause };
        }
        finally
        {
            if (watch.MayHaveTakenEffect)
            {
                history.NoteChangedEntities();
            }

            history.Settle();
        }

        // The function's own refusal speaks for its changes, which it may have undone. It cannot speak for an attempt that is still running.
        bool isInDoubt = history.HasUnsettled || history.WasAccepted || (refusal.IsReply && history.HasChangedEntities);
        return isInDoubt ? DeliveryResult.InDoubt(refusal.Message) : DeliveryResult.Refused(refusal.Message);
    }

    private static TRequest RequestOf<TRequest>(EffectDelivery delivery) => delivery.Request is { } typed
        ? (TRequest)Read(typeof(TRequest), typed)
        : (TRequest)ValueCodec.Of(typeof(TRequest), JsonRole.Request).Decode(delivery.Effect.Payload.Span)!;

    private static object Read(Type type, TypedRequest request)
    {
        try
        {
            return ServiceRequests.Read(type, request.Stored);
        }
        catch (EntityException fault)
        {
            throw new UnreadableRequestException(fault);
        }
    }

    /// <summary>A state machine emits bytes without a type, so its destination must leave no choice.</summary>
    private Route? RouteOf(TypedRequest? request) => request switch
    {
        { Type: { } type } => _routes.GetValueOrDefault(type),
        { Name: var name } => _unansweredRoutes.GetValueOrDefault(name),
        null when _routes.Count == 1 => _routes.Values.First(),
        _ => null,
    };

    private void Add(Type request, Route route)
    {
        if (_routes.ContainsKey(request))
        {
            throw new ArgumentException($"The destination '{destination}' takes {request} already.", nameof(request));
        }

        if (Handler.ReplyTypeOf(request) is null && !_unansweredRoutes.TryAdd(request.Name, route))
        {
            throw new ArgumentException($"The destination '{destination}' takes another class named {request.Name} already.", nameof(request));
        }

        _routes.Add(request, route);
    }

    /// <summary>A function may throw an <see cref="EntityException"/> too, but then it has begun.</summary>
    private sealed class UnreadableRequestException(EntityException cause) : Exception(cause.Message, cause);
}
