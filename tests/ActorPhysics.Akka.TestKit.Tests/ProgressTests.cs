using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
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
            effects.AddService<Render, int>("farm", (render, call) =>
            {
                call.Report(render.Frames);
                return Task.FromResult(render.Frames);
            }))).Services.UseActorPhysicsInMemory().AllowRealSystems("farm");
        await using WebApplication app = builder.Build();
        using var deadline = new CancellationTokenSource(Eventually.Patience);
        await app.StartAsync(deadline.Token);
        EntityRef film = app.Services.GetRequiredService<EntityClient>().WithTimeout(Eventually.Patience).Get<Film>("short");

        await film.AskAsync(new Shoot(24), cancellation: deadline.Token);
        List<CallProgress<int>> news = await film.FollowProgressAsync<int>(cancellation: deadline.Token).Take(3).ToListAsync(deadline.Token);

        Assert.Equal([ProgressKind.Reset, ProgressKind.Pieces, ProgressKind.End], news.Select(each => each.Kind));
        Assert.Equal([24], news[1].Pieces);
        Assert.All(news, each => Assert.Null(each.Name));
        await app.StopAsync(deadline.Token);
    }

    public sealed record Shoot(int Frames);

    public sealed record Render(int Frames) : IRequest<int>;

    public sealed class FilmState : ProcessState
    {
        public int Frames { get; set; }
    }

    public sealed class Film : Process<FilmState>
    {
        public void Handle(Shoot shoot)
        {
            State.Frames = shoot.Frames;
            MoveTo(Rendering);
        }

        private Step Rendering() => Call("farm", new Render(State.Frames), then: Rendered).CancelOnLeave();

        private Step Rendered(Answer<Render, int> _) => End();
    }
}
