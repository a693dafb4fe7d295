using ActorPhysics.Client;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Types;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Entities;

/// <summary>Adds clients and consumers of entities to an application.</summary>
public static class EntityServiceExtensions
{
    /// <summary>
    /// Adds a remote <see cref="EntityClient"/> for a front end that is no node. It connects when it is first used, so the application starts
    /// while the cluster is down. See docs/guide/entities-front-end.md.
    /// </summary>
    /// <param name="nodes">The client addresses of some nodes, as <c>host:port</c>. One text may list several, with commas.</param>
    /// <exception cref="FormatException">An address is malformed.</exception>
    public static IServiceCollection AddRemoteEntityClient(this IServiceCollection services, params IEnumerable<string> nodes) =>
        services.AddRemoteEntityClient(new ClientOptions { Nodes = [.. nodes.SelectMany(Split).Select(NodeAddress.Parse)] });

    /// <summary>As the other overload, with options for TLS and time-outs.</summary>
    public static IServiceCollection AddRemoteEntityClient(this IServiceCollection services, ClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.WithFiniteTimeouts().Validate();
        return services
            .AddSingleton(_ => new RemoteConnection(new ActorPhysicsClient(ActorPhysicsClient.CreateCore(options))))
            .AddSingleton(provider => EntityClient.Remote(provider.GetRequiredService<RemoteConnection>().Client, provider));
    }

    /// <summary>
    /// Names the <see cref="RequestValues">request value</see> that holds the tenant. An entity then belongs to the
    /// tenant before the first colon of its id, and no call, message or read of another reaches it. Each tenant has
    /// its own idempotency keys. Call it on the nodes. See docs/guide/entities-context.md.
    /// </summary>
    /// <param name="name">Exactly as it is set. Null says that the application has no tenants.</param>
    public static IServiceCollection UseTenantValue(this IServiceCollection services, string? name) => name is null
        ? services.AddSingleton(new TenantRule(IsDeclared: true, Name: null))
        : services.UseTenantValue(name, separator: ':');

    /// <summary>As the other overload, for ids of another form.</summary>
    /// <param name="separator">Ends the tenant in an id. Null says that ids name no tenant, so that only keys are kept
    /// apart.</param>
    public static IServiceCollection UseTenantValue(this IServiceCollection services, string name, char? separator)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentOutOfRangeException.ThrowIfEqual(separator ?? ':', '\0', nameof(separator));
        if (separator is not null)
        {
            // It runs before the application's filters, which need not expect a foreign caller.
            services.Insert(0, ServiceDescriptor.Singleton<IEntityFilter, TenantFilter>());
        }

        return services.AddSingleton(
            new TenantRule(IsDeclared: true, Names.Require(name, "request value's name"), separator));
    }

    /// <summary>
    /// Runs <c>ConsumeAsync</c> of <see cref="EntityEvents{TEvent}"/> in the background. After a failure it logs,
    /// pauses and goes on from the same event.
    /// </summary>
    /// <param name="type">The name under which the entity is registered.</param>
    /// <param name="handle">Gets a new scope of services for each event.</param>
    public static IServiceCollection AddEventConsumer<TEvent>(
        this IServiceCollection services, string type, string name, Func<EntityEvent<TEvent>, IServiceProvider, CancellationToken, Task> handle)
        where TEvent : class => services.AddEventConsumer(type, name, ConsumerStart.Unspecified, handle);

    /// <summary>As the other overload, for a consumer that is added when events exist already.</summary>
    public static IServiceCollection AddEventConsumer<TEvent>(
        this IServiceCollection services,
        string type,
        string name,
        ConsumerStart start,
        Func<EntityEvent<TEvent>, IServiceProvider, CancellationToken, Task> handle)
        where TEvent : class
    {
        ArgumentNullException.ThrowIfNull(handle);
        Names.Require(name, "consumer's name");
        return services.AddWorker(new ConsumerId(type, name, IsProjection: false), (provider, subject) => new EventWorker(
            provider,
            subject,
            cancellation => EventsOf<TEvent>(provider, type)
                .ConsumeAsync(name, start, (happened, token) => InScopeAsync(provider, happened, token), cancellation),
            cancellation => EventsOf<TEvent>(provider, type).ConsumerOf(name).IsBehindAsync(cancellation)));

        async Task InScopeAsync(IServiceProvider provider, EntityEvent<TEvent> happened, CancellationToken cancellation)
        {
            AsyncServiceScope scope = provider.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                await handle(happened, scope.ServiceProvider, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Keeps SQL tables in step with events, in the background. After a failure it logs, pauses and goes on from the same event.</summary>
    /// <param name="type">The name under which the entity is registered.</param>
    public static IServiceCollection AddSqlProjection<TEvent>(
        this IServiceCollection services, string type, string name, SqlProjection<TEvent> projection)
        where TEvent : class
    {
        ArgumentNullException.ThrowIfNull(projection);
        Names.Require(name, "projection's name");
        return services.AddWorker(new ConsumerId(type, name, IsProjection: true), (provider, subject) => new EventWorker(
            provider,
            subject,
            cancellation => ProjectorOf(provider).RunAsync(cancellation),
            cancellation => ProjectorOf(provider).IsBehindAsync(cancellation)));

        Projector<TEvent> ProjectorOf(IServiceProvider provider)
        {
            provider.GetService<IProjectionGuard>()?.Require(name);
            return new Projector<TEvent>(EventsOf<TEvent>(provider, type), name, projection);
        }
    }

    private static string[] Split(string? nodes) => nodes?.Split(',', StringSplitOptions.TrimEntries)
        ?? throw new ArgumentNullException(nameof(nodes), "The nodes' addresses are missing. Check the setting that should hold them.");

    private static EntityEvents<TEvent> EventsOf<TEvent>(IServiceProvider provider, string type)
        where TEvent : class => provider.GetRequiredService<EntityClient>().Events<TEvent>(type);

    private static IServiceCollection AddWorker(
        this IServiceCollection services, ConsumerId subject, Func<IServiceProvider, ConsumerId, EventWorker> create)
    {
        if (services.Any(each => each.ServiceType == typeof(EventWorker) && subject.Equals(each.ServiceKey)))
        {
            throw new ArgumentException($"The {subject} is registered already. Two of one name would share a position, so each would miss events.");
        }

        return services
            .AddKeyedSingleton(subject, (provider, _) => create(provider, subject))
            .AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<EventWorker>(subject))
            .AddSingleton<IOwesWork>(provider => provider.GetRequiredKeyedService<EventWorker>(subject));
    }

    /// <summary>Lets the container close the connection, also one that is disposed of without an await.</summary>
    private sealed record RemoteConnection(ActorPhysicsClient Client) : IAsyncDisposable, IDisposable
    {
        public ValueTask DisposeAsync() => Client.DisposeAsync();

        public void Dispose() => _ = DisposeAsync().AsTask();
    }
}
