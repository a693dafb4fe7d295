using ActorPhysics.Akka;
using Akka.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Registers a service with entities in one call. See docs/hosting.md.</summary>
public static class ActorPhysicsBuilderExtensions
{
    // On SIGTERM the host stops Akka.NET after the web server. One thread for remoting saves wake-ups.
    private const string Hocon = """
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.remote.use-dispatcher = actorphysics-remoting
        """;

    /// <summary>
    /// Adds an actor system with a node, its <c>EntityClient</c>, health checks, metrics and problem details. The configuration's section
    /// <c>Physics</c> overrides what <paramref name="configure"/> sets. Unless a journal or provider is named, the node uses the write-ahead log.
    /// </summary>
    /// <param name="name">Of the actor system. It is the same on all nodes.</param>
    /// <param name="configure">Registers the entities.</param>
    /// <param name="beforeNode">Configures remoting, clustering and HOCON.</param>
    /// <param name="afterNode">Adds actors that use the node.</param>
    public static TBuilder AddActorPhysics<TBuilder>(
        this TBuilder builder,
        string name,
        Action<ActorPhysicsOptions> configure,
        Action<AkkaConfigurationBuilder, IServiceProvider>? beforeNode = null,
        Action<AkkaConfigurationBuilder, IServiceProvider>? afterNode = null)
        where TBuilder : IHostApplicationBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Services.AddHealthChecks();
        builder.Services.AddActorPhysicsMonitoring();
        builder.Services.AddEntityClient();
        builder.Services.AddAkka(name, (akka, services) =>
        {
            akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()).AddHocon(Hocon, HoconAddMode.Prepend);
            beforeNode?.Invoke(akka, services);
            akka.WithActorPhysics(OptionsOf(configure, builder.Configuration));
            afterNode?.Invoke(akka, services);
        });
        AddStrictRequests(builder.Services);
        return builder;
    }

    private static ActorPhysicsOptions OptionsOf(Action<ActorPhysicsOptions> configure, IConfiguration configuration)
    {
        // Nodes that have lost their disks must not found an empty cluster, and the last node stays up to be recovered from.
        var options = new ActorPhysicsOptions { NeedsAllFounders = true, StaysInMinority = true };
        configure(options);
        configuration.GetSection("Physics").Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
        options.DirectLink ??= options.ClientAddress is not null;
        options.Journal ??= options.ProviderName is null ? PhysicsJournalKind.Wal : PhysicsJournalKind.Sql;
        return options;
    }

    /// <summary>A missing or null member must not reach a handler as 0 or null.</summary>
    private static void AddStrictRequests(IServiceCollection services)
    {
        services.AddProblemDetails();
        services.PostConfigure<RouteHandlerOptions>(routes => routes.ThrowOnBadRequest = true);
        services.ConfigureHttpJsonOptions(json =>
        {
            json.SerializerOptions.RespectNullableAnnotations = true;
            json.SerializerOptions.RespectRequiredConstructorParameters = true;
        });
    }
}
