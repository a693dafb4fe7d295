using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Client;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Entities.Crashes;

/// <summary>The entry point of this assembly as a child process: a node with catalogs, which runs until its input ends.</summary>
internal static class CatalogNode
{
    /// <param name="args">The host, the file of settings, the file of the <see cref="Harm"/>, and the <see cref="Route"/>.</param>
    public static async Task Main(string[] args)
    {
        Bug.HarmFile = args[2];
        Route route = Enum.Parse<Route>(args[3]);
        Action<StateMachineRegistry> register = route == Route.Migration
            ? machines => machines.AddEntity<LaterCatalog>(Catalog.Name)
            : machines => machines.AddEntity<Catalog>(Catalog.Name);
        EntityClient entities = await (args[0] == nameof(Host.Akka) ? StartAkkaAsync(args[1], register) : StartStandaloneAsync(args[1], register));
        if (route == Route.Consumer)
        {
            _ = ConsumeAsync(entities);
        }

        await Console.OpenStandardInput().CopyToAsync(Stream.Null);
        Environment.Exit(0);
    }

    public static void AddFunction(EffectDeliverers effects) => effects.AddService<Publish, int>("press", (_, _, _) => Bug.MeetLaterAsync());

    private static async Task<EntityClient> StartStandaloneAsync(string settings, Action<StateMachineRegistry> register)
    {
        var machines = StateMachineRegistry.WithBuiltIns();
        var effects = new EffectDeliverers();
        register(machines);
        AddFunction(effects);
        var node = new Node(NodeOptions.Load(settings), machines, LoggerFactory.Create(logging => logging.AddConsole()), effects: effects);
        await node.StartAsync();
        return node.Entities;
    }

    private static async Task<EntityClient> StartAkkaAsync(string settings, Action<StateMachineRegistry> register)
    {
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddAkka("actorphysics", akka => akka
            .AddHocon(PhysicsSettings.LoadFile(settings), HoconAddMode.Prepend)
            .WithActorPhysics(physics =>
            {
                physics.ConfigureMachines((machines, _) => register(machines));
                physics.ConfigureEffects((effects, _) => AddFunction(effects));
            }));
        IHost host = builder.Build();
        await host.StartAsync();
        return host.Services.GetRequiredService<global::Akka.Actor.ActorSystem>().GetActorPhysics().Entities;
    }

    private static async Task ConsumeAsync(EntityClient entities)
    {
        using var retry = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (await retry.WaitForNextTickAsync())
        {
            try
            {
                await entities.Events<Planned>(Catalog.Name).ConsumeAsync("index", async (planned, token) =>
                    await entities.Get<Catalog>(planned.Id).AskAsync(new Count(await Bug.MeetLaterAsync()), idempotencyKey: "once", token));
            }
            catch (RequestException failure)
            {
                Console.WriteLine(failure.Message);
            }
        }
    }
}
