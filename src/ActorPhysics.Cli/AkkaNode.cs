using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Http;
using ActorPhysics.Nodes;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Config = Akka.Configuration.Config;

namespace ActorPhysics.Cli;

/// <summary>Runs a node in an actor system of its own.</summary>
internal static class AkkaNode
{
    private const string SystemName = "actorphysics";

    private const string Defaults = """
        akka {
          # The system hosts nothing but consensus, which needs no downing. A resolver would end the survivors of a lost majority.
          cluster.downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
          coordinated-shutdown {
            run-by-clr-shutdown-hook = off
            # Leaving never completes while another member is unreachable.
            phases { cluster-leave.timeout = 1 s, cluster-exiting.timeout = 2 s, cluster-exiting-done.timeout = 1 s }
          }
          stdout-loglevel = OFF
          log-dead-letters = off
          remote.log-remote-lifecycle-events = off
          remote.use-dispatcher = actorphysics-remoting
        }
        """;

    /// <returns>The exit code, once <paramref name="stop"/> has completed or the system has ended.</returns>
    public static async Task<int> RunAsync(string path, ILoggerFactory loggers, LogFormat format, Task stop)
    {
        (Config config, NodeOptions options) = Load(path);
        InlineCompletions.DisableForRemoteArchive(options);
        await using MonitoringEndpoint? http = await MonitoringEndpoint.StartAsync(options, loggers).ConfigureAwait(false);
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton(loggers)
            .AddLogging()
            .AddSingleton<IHostApplicationLifetime, Microsoft.Extensions.Hosting.Internal.ApplicationLifetime>()
            .AddAkka(SystemName, akka => akka.ConfigureLoggers(logging => logging.ClearLoggers().AddLoggerFactory(loggers)).AddHocon(config, HoconAddMode.Prepend)
                .WithActorPhysics(physics => physics.ConfigureMachines((machines, _) => Bench.Counter.AddTo(machines, options))))
            .BuildServiceProvider();
        ActorSystem system = await StartAsync(services, stop).ConfigureAwait(false);
        if (stop.IsCompleted)
        {
            return await StopAsync(system).ConfigureAwait(false);
        }

        http?.Watch(system.GetActorPhysics());
        NodeLogging.Announce($"node {options.OwnNode.Name} serves at {options.Node.ClientAddress ?? options.OwnNode.Address}", format);
        Task<string> storageFailure = system.GetActorPhysics().StorageFailed;
        Task first = await Task.WhenAny(stop, system.WhenTerminated, storageFailure).ConfigureAwait(false);
        if (first == storageFailure)
        {
            Console.Error.WriteLine($"error: {await storageFailure.ConfigureAwait(false)}");
            return ExitCodes.JournalFailed;
        }

        if (first != stop)
        {
            // The node prints the reason when its application stops.
            services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
            return ExitCodes.Failed;
        }

        return await StopAsync(system).ConfigureAwait(false);
    }

    private static async Task<int> StopAsync(ActorSystem system)
    {
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        return ExitCodes.Done;
    }

    private static (Config Config, NodeOptions Options) Load(string path)
    {
        try
        {
            Config config = PhysicsSettings.LoadFile(path).WithFallback(Defaults);
            return config.GetString("actorphysics.node.data-dir") is null || config.HasPath("actorphysics.journal.connection-string") || config.HasPath("actorphysics.wal.dir")
                ? (config, PhysicsSettings.Read(config).Options)
                : throw new FormatException($"{path} is a standalone node's: an Akka.NET node does not read node.data-dir, and needs journal.connection-string");
        }
        catch (PhysicsConfigurationException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }
    }

    private static async Task<ActorSystem> StartAsync(IServiceProvider services, Task stop)
    {
        ActorSystem? system = null;
        try
        {
            // The node is started first: Akka's hosted service would print a failure with its stack trace.
            _ = StartRefusals.Intercept(services);
            system = services.GetRequiredService<ActorSystem>();
            if (await Task.WhenAny(system.GetActorPhysics().Started, stop).ConfigureAwait(false) == stop)
            {
                return system;
            }

            await system.GetActorPhysics().Started.ConfigureAwait(false);
            await Task.WhenAll(services.GetServices<IHostedService>().Select(service => service.StartAsync(CancellationToken.None))).ConfigureAwait(false);
            return system;
        }
        catch (Exception fault)
        {
            await StartRefusals.StopAsync(system).ConfigureAwait(false);
            throw new NodeStartException(fault is PhysicsConfigurationException or JournalUnfitException ? fault.Message : $"the actor system cannot start: {fault.GetBaseException().Message}", fault);
        }
    }
}
