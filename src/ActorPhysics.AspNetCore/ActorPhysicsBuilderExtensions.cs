using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.AspNetCore;
using ActorPhysics.Entities.Http.Idempotency;
using ActorPhysics.Hosting.Nodes;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Registers a service with entities in one call. See docs/hosts/hosting.md.</summary>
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
        builder.Services.AddSingleton<IStartupFilter, KeyStartupFilter>();
        builder.Services.AddSingleton<OpenRoutes>();
        AddStrictRequests(builder.Services);
        if (builder is WebApplicationBuilder web)
        {
            web.Host.ConfigureContainer<object>(AddDefaultClock);

            // A container of another kind has its services before the callback, and UseKestrel may register the server anew after this call.
            WatchedKestrel.AddTo(web.Services);
            web.Host.ConfigureContainer<object>((_, _) => WatchedKestrel.AddTo(web.Services));
        }

        // After a failure Akka.Hosting calls back again with the same builder, whose leftovers would cause another error.
        Lazy<AkkaConfigurationBuilder>? once = null;
        builder.Services.AddAkka(name, (akka, services) => _ = (once ??= new(() => Configure(akka, services))).Value);
        builder.Services.AddHostedService<StopTimeout>();
        return builder;

        AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka, IServiceProvider services)
        {
            if (builder.Services.Any(service => service.ServiceType == typeof(Node)))
            {
                throw new PhysicsConfigurationException(
                    "The application adds two nodes: builder.AddActorPhysics starts one in Akka.NET, and builder.Services.AddStandaloneActorPhysics, "
                    + "or builder.Services.AddActorPhysics, starts a standalone one. Remove one of the calls.");
            }

            akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()).AddHocon(Hocon, HoconAddMode.Prepend);
            beforeNode?.Invoke(akka, services);
            var options = new ActorPhysicsOptions();
            configure(options);
            OptionBinder.Override(options, builder.Configuration.GetSection(OptionBinder.Section));
            services.GetRequiredService<OpenRoutes>().AreRefused = options.NeedsAuthorization == true;
            AddDefaults(options, akka.Configuration.GetOrElse(Config.Empty));
            akka.WithActorPhysics(options);
            afterNode?.Invoke(akka, services);
            return akka;
        }
    }

    /// <summary>
    /// Runs when the application is built, because an earlier registration would defeat the application's own <c>TryAddSingleton</c>. The last
    /// registration of a service wins, so this one goes first.
    /// </summary>
    private static void AddDefaultClock(HostBuilderContext context, object container) =>
        (container as IServiceCollection)?.Insert(0, ServiceDescriptor.Singleton(TimeProvider.System));

    /// <summary>An option would override the application's HOCON, so a default is set only where that is silent.</summary>
    private static void AddDefaults(ActorPhysicsOptions options, Config hocon)
    {
        bool IsUnset(string path) => !hocon.HasPath($"actorphysics.{path}");

        // The last node stays up to be recovered from.
        options.StaysInMinority ??= IsUnset("node.stays-in-minority") ? true : null;
        options.DirectLink ??= IsUnset("node.direct-link") && options.ClientAddress is not null ? true : null;
        bool hasDatabase = options.ProviderName is not null || !IsUnset("journal.provider-name");
        options.Journal ??= IsUnset("persistence.journal") && !hasDatabase ? PhysicsJournalKind.Wal : null;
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
        services.PostConfigure<JsonOptions>(json => json.SerializerOptions.TypeInfoResolver =
            JsonTypeInfoResolver.Combine([.. json.SerializerOptions.TypeInfoResolverChain]).WithAddedModifier(OmitUnexpectedNulls));
    }

    /// <summary>The same option would fail a response with null where its type allows none. Allowing null would change the schema.</summary>
    private static void OmitUnexpectedNulls(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Options.RespectNullableAnnotations ? type.Properties : [])
        {
            bool mayBeIgnored = property.Set is null && (type.Options.IgnoreReadOnlyProperties || type.Options.IgnoreReadOnlyFields);
            if (property is { Get: not null, IsGetNullable: false, PropertyType.IsValueType: false } && !mayBeIgnored)
            {
                Func<object, object?, bool>? own = property.ShouldSerialize;
                property.ShouldSerialize = (owner, value) => value is not null && own?.Invoke(owner, value) != false;
            }
        }
    }
}
