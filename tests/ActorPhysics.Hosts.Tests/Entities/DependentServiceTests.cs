using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>The node uses services of the application that use the node in turn.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DependentServiceTests
{
    [Theory]
    [InlineData("standalone", false)]
    [InlineData("standalone", true)]
    [InlineData("akka", false)]
    [InlineData("akka", true)]
    [InlineData("memory", false)]
    [InlineData("memory", true)]
    public async Task Destinations_and_filters_may_depend_on_the_client(string host, bool isResolvedBeforeNode)
    {
        await using var service = new OneNodeService(
            host,
            (effects, services) => effects.AddService<Charge, Receipt>("card", services.GetRequiredService<Cashier>().ChargeAsync),
            services => services.AddSingleton<Till>().AddSingleton<Cashier>().AddSingleton<IEntityFilter, Cashier>()
                .AddEffectDeliverer("raw", provider => provider.GetRequiredService<Cashier>()));

        // The container can answer a cycle with a deadlock.
        await Task.Run(() =>
        {
            _ = isResolvedBeforeNode ? service.App.Services.GetRequiredService<Cashier>() : null;
            return service.App.StartAsync();
        }).WaitAsync(Eventually.Patience);
        await service.Entities.Get<Wallet>("ann").AskAsync(new Pay("visa"));
        await service.Entities.Get<Wallet>("ben").AskAsync(new Pay("visa", "raw"));

        await EntityCluster.UntilAsync(service.Entities, "till", till => till?.Cents == 2);
    }

    [Fact]
    public async Task A_destination_that_cannot_be_made_fails_the_start_with_its_own_exception()
    {
        await using var service = new OneNodeService("memory", (_, _) => throw new FormatException());

        await Assert.ThrowsAsync<FormatException>(() => service.App.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Started);
    }

    [Fact]
    public async Task A_registration_of_machines_that_needs_the_client_is_refused_with_the_remedy()
    {
        await using var service = new OneNodeService(
            "memory", (_, _) => { }, more: physics => physics.ConfigureMachines((_, services) => services.GetRequiredService<EntityClient>()));

        PhysicsConfigurationException refusal =
            await Assert.ThrowsAsync<PhysicsConfigurationException>(() => service.App.StartAsync());

        Assert.Matches("ConfigureMachines.*EntityClient", refusal.Message);
    }

    public sealed class Till(EntityClient entities)
    {
        public EntityRef Wallet { get; } = entities.Get<Wallet>("till");
    }

    public sealed class Cashier(Till till) : IEffectDeliverer, IEntityFilter, IEntityReadFilter
    {
        public async Task<Receipt> ChargeAsync(Charge charge, string key, CancellationToken cancellation)
        {
            await till.Wallet.AskAsync(new Add(1), key, cancellation);
            return new Receipt(charge.Card);
        }

        public async Task<DeliveryResult> DeliverAsync(EffectDelivery delivery, CancellationToken cancellation)
        {
            await till.Wallet.AskAsync(new Add(1), "raw", cancellation);
            return DeliveryResult.Delivered;
        }

        public ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle) => handle();

        public ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation) => new(true);
    }
}
