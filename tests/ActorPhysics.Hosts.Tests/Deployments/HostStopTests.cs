using System.Globalization;
using System.Text.RegularExpressions;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Nodes;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace ActorPhysics.Hosts.Tests.Deployments;

/// <summary>A node in a generic host, beside the application's own services.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed partial class HostStopTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-host-stop-");
    private readonly TaskCompletionSource _callBegan = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _callMayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _calls;

    [Theory]
    [InlineData("AddActorPhysics")]
    [InlineData("WithActorPhysics")]
    [InlineData("standalone")]
    public async Task Running_calls_end_before_a_later_service_stops_and_no_new_one_begins(string host)
    {
        List<string>? notesAtStop = null;
        WebApplicationBuilder builder = host switch
        {
            "AddActorPhysics" => AkkaService(),
            "WithActorPhysics" => PlainAkkaService(),
            _ => StandaloneService(),
        };
        builder.Services.AddHostedService(services => new LaterService(
            onStopping: _callMayEnd.SetResult,
            onStop: async () =>
            {
                EntityClient entities = services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);
                await entities.Get<Wallet>("second").AskAsync(new Pay("visa"));
                await entities.Get<Wallet>("second").AskAsync(new Pass("second", ["sent after the call"]));
                await EntityCluster.UntilAsync(entities, "second", state => state?.Notes.Count > 0);
                notesAtStop =
                    (await EntityCluster.UntilAsync(entities, "first", state => state?.Notes.Count > 0))!.Notes;
            }));
        await using WebApplication app = builder.Build();
        await app.StartAsync(CancellationToken.None);
        EntityClient client = app.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);
        await client.Get<Wallet>("first").AskAsync(new Pay("visa"), cancellation: CancellationToken.None);
        await _callBegan.Task.WaitAsync(Eventually.Patience, CancellationToken.None);

        await app.StopAsync(CancellationToken.None);

        Assert.Equal(["visa|ok||False"], notesAtStop);
        Assert.Equal(1, _calls);
    }

    [Fact]
    public async Task The_phases_of_a_stop_fit_the_timeout_of_the_host_and_the_grace_period_of_the_manifests()
    {
        await using WebApplication app = AkkaService().Build();
        await app.StartAsync(CancellationToken.None);
        var shutdown = CoordinatedShutdown.Get(app.Services.GetRequiredService<ActorSystem>());
        NodeOptions options = app.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Settings.Options;
        TimeSpan hostTimeout = app.Services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout;
        await app.StopAsync(CancellationToken.None);
        string[] phasesOfAkka =
        [
            CoordinatedShutdown.PhaseClusterShardingShutdownRegion, CoordinatedShutdown.PhaseClusterLeave,
            CoordinatedShutdown.PhaseClusterExiting, CoordinatedShutdown.PhaseClusterExitingDone,
            CoordinatedShutdown.PhaseClusterShutdown, CoordinatedShutdown.PhaseActorSystemTerminate,
        ];
        TimeSpan drain = NodeCore.DrainLimitOf(options);
        TimeSpan afterDrain =
            shutdown.Timeout(CoordinatedShutdown.PhaseBeforeServiceUnbind) + NodeStop.LastPhaseLimitOf(options);
        TimeSpan akka = phasesOfAkka.Aggregate(TimeSpan.Zero, (sum, phase) => sum + shutdown.Timeout(phase));

        Assert.InRange(drain + afterDrain, TimeSpan.Zero, hostTimeout);
        Assert.InRange(hostTimeout - drain, new HostOptions().ShutdownTimeout, TimeSpan.MaxValue);

        // A request that hangs uses up the host's timeout, and the node's later phases still follow.
        Assert.InRange(SecondsIn(PreStop()) + hostTimeout + afterDrain + akka, TimeSpan.Zero, SecondsIn(GracePeriod()));
    }

    [Fact]
    public async Task The_actor_of_a_machine_keeps_the_order_and_outlasts_its_told_commands()
    {
        await using (WebApplication first = await StartAsync())
        {
            IActorRef counter = await CounterOfAsync(first);
            TellInOrder(counter, from: 1);
            Assert.Equal(100, await counter.Ask<long>("count", Eventually.Patience, CancellationToken.None));
            TellInOrder(counter, from: 101);
            await first.StopAsync(CancellationToken.None);
        }

        await using WebApplication second = await StartAsync();
        PhysicsNode node = second.Services.GetRequiredService<ActorSystem>().GetActorPhysics();
        TellInOrder(await CounterOfAsync(second), from: 201);
        Assert.True(await (await CounterOfAsync(second)).GracefulStop(Eventually.Patience));

        Reply<long> count = await node.Machine(new Counter(), "counter")
            .QueryAsync("count", cancellation: CancellationToken.None);
        Assert.Equal(300, count.Result);
        await second.StopAsync(CancellationToken.None);

        async Task<WebApplication> StartAsync()
        {
            WebApplication app = NewBuilder()
                .AddActorPhysics("shop", physics => physics.AddGroup<Counter>("counter"))
                .Build();
            await app.StartAsync(CancellationToken.None);
            return app;
        }

        static Task<IActorRef> CounterOfAsync(WebApplication app) =>
            app.Services.GetRequiredService<ActorRegistry>().GetAsync<Counter>(CancellationToken.None);

        static void TellInOrder(IActorRef counter, long from)
        {
            for (long next = from; next < from + 100; next++)
            {
                counter.Tell(next);
            }
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static TimeSpan SecondsIn(Regex setting)
    {
        string manifest = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Template", "kubernetes.yaml"));
        return TimeSpan.FromSeconds(
            int.Parse(setting.Matches(manifest).Single().Groups["seconds"].Value, CultureInfo.InvariantCulture));
    }

    [GeneratedRegex(@"sleep: \{ seconds: (?<seconds>\d+)", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex PreStop();

    [GeneratedRegex(
        @"terminationGracePeriodSeconds: (?<seconds>\d+)", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex GracePeriod();

    private WebApplicationBuilder NewBuilder() => WebApplication.CreateSlimBuilder(
        ["--urls=http://127.0.0.1:0", "--environment=Development", "--Logging:LogLevel:Default=None",
            $"--Physics:DataDirectory={_folder}/node"]);

    private WebApplicationBuilder AkkaService() => NewBuilder().AddActorPhysics(
        "shop", physics => physics.AddEntity<Wallet>("wallet").ConfigureEffects((effects, _) => AddCards(effects)));

    private WebApplicationBuilder PlainAkkaService()
    {
        WebApplicationBuilder builder = NewBuilder();
        builder.Services.AddSingleton(all => all.GetRequiredService<ActorSystem>().GetActorPhysics().Entities);
        builder.Services.AddAkka("shop", akka => akka.WithActorPhysics(physics =>
        {
            physics.DataDirectory = $"{_folder}/node";
            physics.AddEntity<Wallet>("wallet").ConfigureEffects((effects, _) => AddCards(effects));
        }));
        return builder;
    }

    private WebApplicationBuilder StandaloneService()
    {
        var options = NodeOptions.FromText($$"""
            actorphysics {
              node.data-dir = {{Quoted.Hocon($"{_folder}/node")}}
              cluster.nodes = [ { id = 1, name = only, address = "127.0.0.1:{{LoopbackPorts.Find(1)[0]}}" } ]
              config.group = 1
              groups = [ { id = 1, name = config, machine = config, members = [1] } ]
            }
            """);
        WebApplicationBuilder builder = NewBuilder();
        builder.Services.AddSingleton(AddCards(new EffectDeliverers()));
        builder.Services.AddStandaloneActorPhysics(options, machines => machines.AddEntity<Wallet>("wallet"));
        return builder;
    }

    private EffectDeliverers AddCards(EffectDeliverers effects) =>
        effects.AddService<Charge, Receipt>("card", async (_, _, cancellation) =>
        {
            Interlocked.Increment(ref _calls);
            _callBegan.TrySetResult();
            await _callMayEnd.Task.WaitAsync(cancellation);
            return new Receipt("ok");
        });

    /// <summary>It counts a command only if that is the next number.</summary>
    public sealed class Counter : StateMachine<long, long, string, long>
    {
        private long _count;

        public override long Apply(in ApplyContext context, long command) => command == _count + 1 ? ++_count : _count;

        public override long Query(string query) => _count;

        public override IStateCapture Capture() => StateCapture.Json(_count);

        public override void Restore(Stream snapshot) => _count = StateCapture.ReadJson<long>(snapshot);
    }

    /// <summary>It is registered after the node, so the host tells it first of each step of a stop.</summary>
    private sealed class LaterService(Action onStopping, Func<Task> onStop) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.Run(onStopping, CancellationToken.None);

        public Task StopAsync(CancellationToken cancellationToken) => onStop();

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
