using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities;

/// <summary>Registers entities, and the systems that they call.</summary>
public static class EntityRegistration
{
    /// <summary>Registers an entity type. The cluster creates the space <c>entities</c> if it is missing.</summary>
    /// <param name="name">
    /// Part of every stored key, so it never changes: 1 to 64 of a-z, 0-9, '-' and '.'. A name such as
    /// "stock@warehouse"
    /// keeps the entity "7:1234" in one shard with the warehouse "7". See docs/guide/entities-partitions.md.
    /// </param>
    /// <exception cref="ArgumentException">The name is taken or malformed, or the class, a handler or one of their types cannot work. The message says why.</exception>
    public static StateMachineRegistry AddEntity<TEntity>(this StateMachineRegistry machines, string name)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(machines);
        EntityTypes.Of(machines).Add(typeof(TEntity), name);
        return machines;
    }

    /// <summary>
    /// Says that no code needs the stored entities of a former type, so that no new type is taken for its new name.
    /// Their data stays. See docs/guide/entities-changes.md.
    /// </summary>
    public static StateMachineRegistry AddRemovedEntity(this StateMachineRegistry machines, string name)
    {
        ArgumentNullException.ThrowIfNull(machines);
        EntityTypes.Of(machines).AddRemoved(name);
        return machines;
    }

    /// <summary>
    /// Sends a message to an entity by the calendar, once in the cluster. Every node registers the same schedules. See docs/guide/entities-jobs.md.
    /// </summary>
    /// <param name="name">It is stored, so it never changes: 1 to 64 of a-z, 0-9, '-' and '.'.</param>
    /// <param name="cron">Five fields, such as <c>0 9 * * MON-FRI</c>, or six that begin with the seconds.</param>
    /// <param name="timeZone">An IANA id, such as <c>Europe/Berlin</c>, or <c>UTC</c>.</param>
    /// <param name="message">Gets the scheduled time in that zone. It may run more than once, and one result counts.</param>
    /// <param name="catchUp">Whether each time that passes during an outage gets its message. Otherwise only the last does.</param>
    /// <exception cref="ArgumentException">The name is taken, an argument is malformed, or the entity is not registered yet.</exception>
    public static StateMachineRegistry AddSchedule<TEntity>(
        this StateMachineRegistry machines,
        string name,
        string cron,
        string timeZone,
        Func<DateTimeOffset, (string Id, object Message)> message,
        bool catchUp = false)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(machines);
        ArgumentNullException.ThrowIfNull(message);
        var schedule = new DeclaredSchedule(Calendar.Parse(cron, timeZone, now: 0, out _), typeof(TEntity), message, catchUp);
        EntityTypes.Of(machines).AddSchedule(name, schedule);
        return machines;
    }

    /// <summary>Adds a function for an entity's <c>Call</c>. A destination can have one for each type of request.</summary>
    /// <param name="call">
    /// Gets the request, and an idempotency key that is the same in every attempt. A <see cref="RefusedException"/> is final; after any other it is called again.
    /// </param>
    /// <exception cref="ArgumentException">The destination takes this type already, or is a deliverer for all types.</exception>
    public static EffectDeliverers AddService<TRequest, TReply>(this EffectDeliverers effects, string destination, Func<TRequest, string, CancellationToken, Task<TReply>> call)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(call);
        ServiceRoutes.Of(effects, destination).AddFunction(call);
        return effects;
    }

    /// <summary>Adds a function that knows its attempt, and hears when its call is cancelled. See docs/guide/entities-long-calls.md.</summary>
    /// <param name="call">A <see cref="RefusedException"/> is final. After any other exception it is called again.</param>
    /// <exception cref="ArgumentException">The destination takes this type already, or is a deliverer for all types.</exception>
    public static EffectDeliverers AddService<TRequest, TReply>(
        this EffectDeliverers effects, string destination, Func<TRequest, CallAttempt, Task<TReply>> call)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(call);
        ServiceRoutes.Of(effects, destination).AddFunction(call);
        return effects;
    }

    /// <summary>Adds a function that knows its attempt, for a request that wants no answer. A call that fails for good is a dead letter.</summary>
    /// <exception cref="ArgumentException">The type wants an answer, or the destination takes a type of this name already.</exception>
    public static EffectDeliverers AddService<TRequest>(this EffectDeliverers effects, string destination, Func<TRequest, CallAttempt, Task> call)
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(call);
        RequireNoAnswer(typeof(TRequest));
        ServiceRoutes.Of(effects, destination).AddFunction<TRequest, object?>(async (request, attempt) =>
        {
            await call(request, attempt).ConfigureAwait(false);
            return null;
        });
        return effects;
    }

    /// <summary>Adds a web service for one type of request. A destination can have an address or a function for each type.</summary>
    /// <param name="json">How the service spells requests and replies. By default names are in camel case, and enums go by name.</param>
    /// <param name="client">For credentials, certificates and proxies.</param>
    /// <exception cref="ArgumentException">The destination takes this type already, or is a deliverer for all types.</exception>
    public static EffectDeliverers AddWebService<TRequest, TReply>(
        this EffectDeliverers effects, string destination, Uri address, JsonSerializerOptions? json = null, HttpClient? client = null)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(address);
        var service = new HttpService<TRequest> { Client = () => client ?? EffectDeliverers.Client, Json = json, Address = address };
        return effects.AddHttpService<TRequest, TReply>(destination, service);
    }

    /// <summary>Adds a web service with a method, path, headers or error body of its own, for one type of request.</summary>
    /// <exception cref="ArgumentException">The destination takes this type already, or is a deliverer for all types.</exception>
    public static EffectDeliverers AddHttpService<TRequest, TReply>(this EffectDeliverers effects, string destination, HttpService<TRequest> service)
        where TRequest : IRequest<TReply>
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(service);
        ServiceRoutes.Of(effects, destination).AddWebService<TRequest, TReply>(service);
        return effects;
    }

    /// <summary>Adds a function for one type of request that wants no answer. A call that fails for good becomes a dead letter.</summary>
    /// <param name="call">Gets the request, and an idempotency key that is the same in every attempt.</param>
    /// <exception cref="ArgumentException">The type wants an answer, or the destination takes a type of this name already.</exception>
    public static EffectDeliverers AddService<TRequest>(
        this EffectDeliverers effects, string destination, Func<TRequest, string, CancellationToken, Task> call)
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(call);
        RequireNoAnswer(typeof(TRequest));
        ServiceRoutes.Of(effects, destination).AddFunction<TRequest, object?>(async (request, key, cancellation) =>
        {
            await call(request, key, cancellation).ConfigureAwait(false);
            return null;
        });
        return effects;
    }

    /// <summary>Adds a web service for one type of request that wants no answer. A call that fails for good becomes a dead letter.</summary>
    /// <exception cref="ArgumentException">The type wants an answer, or the destination takes a type of this name already.</exception>
    public static EffectDeliverers AddHttpService<TRequest>(this EffectDeliverers effects, string destination, HttpService<TRequest> service)
    {
        ArgumentNullException.ThrowIfNull(effects);
        ArgumentNullException.ThrowIfNull(service);
        RequireNoAnswer(typeof(TRequest));
        ServiceRoutes.Of(effects, destination).AddWebService<TRequest, object?>(service);
        return effects;
    }

    private static void RequireNoAnswer(Type request)
    {
        if (Handler.ReplyTypeOf(request) is { } reply)
        {
            throw new ArgumentException($"{request.Name} wants an answer. Register it as <{request.Name}, {reply.Name}>.", nameof(request));
        }

        if (request.IsGenericType || request.IsAbstract)
        {
            throw new ArgumentException(
                $"A request without an answer is routed by its class's name, so {request.Name} cannot be generic or abstract.", nameof(request));
        }
    }
}
