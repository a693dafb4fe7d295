using System.Collections.Concurrent;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Effects;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Nodes;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>Turns an application's node into a test's, and keeps its failures. There is one for each host. Thread-safe.</summary>
internal sealed class InMemoryNode(IServiceProvider services)
{
    /// <summary>Between two looks at the node.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);

    private readonly ConcurrentQueue<WorkFailure> _failures = [];

    public TestDestinations Destinations { get; } = new();

    public HungCalls HungCalls { get; } = new(services.GetService<TimeProvider>() ?? TimeProvider.System, services.GetService<HangLimit>());

    /// <param name="configure">Runs the application's callback of <c>AddAkka</c>.</param>
    /// <exception cref="InvalidOperationException">That callback adds no node.</exception>
    public AkkaConfigurationBuilder Configure(Func<AkkaConfigurationBuilder> configure)
    {
        AkkaConfigurationBuilder builder = OptionsOverride.During(InMemorySettings.OverrideOptions, configure);
        HostedNode hosted = builder.Setups.OfType<HostedNode>().FirstOrDefault()
            ?? throw new InvalidOperationException("UseActorPhysicsInMemory needs an application that calls WithActorPhysics in AddAkka.");
        string[] machinesOnDisk = InMemorySettings.MachinesOnDisk(builder.Configuration.Value);
        InMemorySettings.OverrideHocon(builder, hasEntities: hosted.Options.EntityActors.Count > 0);
        InMemoryRemoting.Configure(builder);
        hosted.FormsCluster = false;

        PhysicsSetup application = builder.Setups.OfType<PhysicsSetup>().Single();
        builder.Setups.RemoveWhere(setup => setup is PhysicsSetup or DatabaseSetup);
        var parity = new ParityCheck(services, application, machinesOnDisk);
        return builder.AddSetup(SetupFrom(application, parity)).StartActors((system, _) => new NodeStart().RunAsync(system.GetActorPhysics()));
    }

    /// <summary>Runs on the node's loop.</summary>
    public Task<T> LookAsync<T>(Func<NodeCore, T> look, CancellationToken cancellation)
    {
        PhysicsNode node = services.GetRequiredService<ActorSystem>().GetActorPhysics();
        return node.AskCoreAsync<T>((core, answer) => answer(look(core)), Timeout.InfiniteTimeSpan).WaitAsync(cancellation);
    }

    /// <summary>Those since the last call, oldest first.</summary>
    public IReadOnlyList<WorkFailure> TakeFailures()
    {
        List<WorkFailure> taken = [];
        while (_failures.TryDequeue(out WorkFailure? failure))
        {
            taken.Add(failure);
        }

        return taken;
    }

    private PhysicsSetup SetupFrom(PhysicsSetup application, ParityCheck parity) => new(application.Machines)
    {
        IsInMemory = true,
        Time = services.GetService<TimeProvider>() is { } time && time != TimeProvider.System ? new TestTime(time) : TimeProvider.System,
        WatchAttempt = HungCalls.Watch,
        OnFailure = failure =>
        {
            if (!TestDestinations.IsDeadline(failure.Fault))
            {
                _failures.Enqueue(new WorkFailure(failure));
            }
        },
        Complete = (setup, system) =>
        {
            application.Complete?.Invoke(application, system);
            TestShards.ExpireKeysBy(setup.Time, setup.Machines);
            InMemoryRemoting.JoinItself(system);
        },
        CompleteEffects = (setup, system) =>
        {
            application.CompleteEffects?.Invoke(application, system);
            var settings = PhysicsSettings.Read(system.Settings.Config);
            parity.Run(settings);
            EffectDeliverers[] standIns = [.. services.GetServices<StandIns>().Select(each => each.Deliverers)];
            IEnumerable<string> forbidden =
                application.Effects.Names.Concat(settings.Destinations.Select(each => each.Name))
                .Except(standIns.SelectMany(each => each.Names), StringComparer.Ordinal)
                .Where(name => !new RealSystems(services).Allows(name));
            Destinations.Fill(setup.Effects, [application.Effects, .. standIns], forbidden);
        },
    };
}
