using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Akka.Testing.Tests;

public sealed class ProgressTests
{
    [Fact]
    public async Task A_test_reads_what_a_function_has_reported()
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.AddActorPhysics("studio", physics => physics.AddEntity<Film>("film").ConfigureEffects((effects, _) =>
            effects.AddService<Render>("farm", (render, call) =>
            {
                call.Report(render.Frames);
                return Task.CompletedTask;
            }))).Services.UseActorPhysicsInMemory();
        await using WebApplication app = builder.Build();
        using var deadline = new CancellationTokenSource(Eventually.Patience);
        await app.StartAsync(deadline.Token);
        EntityRef film = app.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience).Get<Film>("short");

        await film.AskAsync(new Render(24), cancellation: deadline.Token);
        List<CallProgress<int>> news = await film.FollowProgressAsync<int>(cancellation: deadline.Token).Take(3).ToListAsync(deadline.Token);

        Assert.Equal([ProgressKind.Reset, ProgressKind.Pieces, ProgressKind.End], news.Select(each => each.Kind));
        Assert.Equal([24], news[1].Pieces);
        await app.StopAsync(deadline.Token);
    }

    public sealed record Render(int Frames);

    public sealed class FilmState
    {
        public int Frames { get; set; }
    }

    public sealed class Film : Entity<FilmState>
    {
        public void Handle(Render render) => Call("farm", render);
    }
}
