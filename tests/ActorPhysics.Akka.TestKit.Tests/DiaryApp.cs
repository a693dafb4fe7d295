using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;

namespace ActorPhysics.Akka.Testing.Tests;

/// <summary>An application with diaries and a payment provider, in memory.</summary>
internal sealed class DiaryApp(IHost host) : IAsyncDisposable
{
    public IServiceProvider Services => host.Services;

    public FakeTimeProvider Time => (FakeTimeProvider)Services.GetRequiredService<TimeProvider>();

    public Risk Risk => Services.GetRequiredService<Risk>();

    public EntityClient Entities => Services.GetRequiredService<EntityClient>();

    public EntityRef this[string id] => Entities.Get<Diary>(id);

    /// <summary>On a fake clock that begins in the year 2000.</summary>
    public static Task<DiaryApp> StartAsync(Action<IServiceCollection>? test = null, string hocon = "") => StartWithAsync(
        services =>
        {
            services.UseActorPhysicsInMemory(new FakeTimeProvider());
            test?.Invoke(services);
        },
        hocon);

    public static Task<DiaryApp> StartAsync(Func<CancellationToken, Task<string>> cards) => StartAsync(services =>
        services.ReplaceDestinations(effects => effects.AddService<Charge, string>("cards", (_, _, cancellation) => cards(cancellation))));

    public static async Task<DiaryApp> StartWithAsync(Action<IServiceCollection> test, string hocon = "", Action<ActorPhysicsOptions>? more = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(TimeProvider.System).AddSingleton<Risk>().AddEntityClient().AddAkka("diaries", akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddHocon($"akka.stdout-loglevel = off\n{hocon}", HoconAddMode.Prepend)
            .WithActorPhysics(physics => (more ?? (_ => { }))(physics.AddEntity<Diary>("diary").ConfigureEffects((effects, _) => effects
                .AddService<Charge, string>("cards", (_, _, _) => Task.FromResult("real receipt"))
                .SetPolicy("cards", new() { MinBackoff = TimeSpan.FromMinutes(10), MaxBackoff = TimeSpan.FromMinutes(10) })))));
        test(builder.Services.AllowRealSystems("cards", "echo", "renderer", "first", "second"));
        IHost host = builder.Build();
        await host.StartAsync();
        return new DiaryApp(host);
    }

    public Task<IReadOnlyList<WorkFailure>> WaitAsync(bool allowFailures = false) =>
        Services.WaitForOwedWorkAsync(allowFailures, Eventually.Patience);

    public Task<IReadOnlyList<WorkFailure>> AdvanceAsync(TimeSpan time, bool allowFailures = false)
    {
        Time.Advance(time);
        return WaitAsync(allowFailures);
    }

    public async Task<List<Entry>> EntriesAsync(string id) => (await Entities.States<DiaryState>().GetAsync(id))?.Entries ?? [];

    public async Task<string> TextAsync(string id) => string.Join(", ", (await EntriesAsync(id)).Select(entry => entry.Text));

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
