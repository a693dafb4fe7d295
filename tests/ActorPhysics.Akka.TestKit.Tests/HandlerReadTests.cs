using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class HandlerReadTests
{
    [Theory]
    [InlineData("tea")]
    [InlineData("coffee")]
    public async Task A_handler_reads_committed_states_also_in_a_transaction(string reader)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.AddActorPhysics("shop", physics => physics.AddEntity<Price>("price")).Services.UseActorPhysicsInMemory();
        await using WebApplication app = builder.Build();
        await app.StartAsync(CancellationToken.None);
        EntityClient entities = app.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience);
        await ReadAroundAChangeAsync(entities, reader);
        await app.StopAsync(CancellationToken.None);
    }

    private static async Task ReadAroundAChangeAsync(EntityClient entities, string reader)
    {
        await entities.Get<Price>("tea").AskAsync(new SetPrice(100));

        long inTransaction = await entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Price>("tea").AskAsync(new SetPrice(200));
            return await transaction.Get<Price>(reader).AskAsync(new LookUp("tea"));
        });
        long afterwards = await entities.Get<Price>(reader).AskAsync(new LookUp("tea"));

        Assert.Equal((100, 200), (inTransaction, afterwards));
    }

    public sealed record SetPrice(long Cents);

    public sealed record LookUp(string Article) : IRequest<long>;

    public sealed class PriceState
    {
        public long Cents { get; set; }
    }

    public sealed class Price(EntityClient entities) : Entity<PriceState>
    {
        public void Handle(SetPrice price) => State.Cents = price.Cents;

        public async Task<long> HandleAsync(LookUp lookUp) => (await entities.States<PriceState>().GetAsync(lookUp.Article))!.Cents;
    }
}
