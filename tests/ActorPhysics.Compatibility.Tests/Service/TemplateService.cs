using System.Globalization;
using ActorPhysics.Akka;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Compatibility.Tests.Service;

/// <summary>A node that is hosted as the template's is. Compiles against the release too.</summary>
internal sealed class TemplateService(WebApplication app) : IAsyncDisposable
{
    /// <summary>For a data set: small files, early snapshots and frequent restore points.</summary>
    private const string Small = """
        actorphysics {
          wal { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }
          snapshots.every-entries = 20
          archive.interval = 1 s
        }
        """;

    public IServiceProvider Services => app.Services;

    public EntityClient Entities => Services.GetRequiredService<EntityClient>().WithTimeout(TimeSpan.FromMinutes(2));

    public static string ArchiveIn(string folder) => Path.Combine(folder, "archive");

    /// <param name="settings">Of the section <c>Physics</c>, as <c>NAME=VALUE</c>.</param>
    public static WebApplicationBuilder CreateBuilder(IEnumerable<string> settings, Action<ActorPhysicsOptions>? configure, string hocon = "akka {}")
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0", .. settings.Select(each => $"--Physics:{each}")]);
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        return builder.AddActorPhysics(
            "shop",
            physics =>
            {
                physics.AddEntity<Customer>(Customer.TypeName);
                configure?.Invoke(physics);
            },
            beforeNode: (akka, _) => akka.AddHocon(hocon, HoconAddMode.Prepend));
    }

    public static async Task<TemplateService> StartAsync(WebApplicationBuilder builder)
    {
        WebApplication app = builder.Build().UseActorPhysics();
        await app.StartAsync(CancellationToken.None);
        return new TemplateService(app);
    }

    /// <summary>A single node that keeps its data and its archive in a folder.</summary>
    public static Task<TemplateService> StartInAsync(string folder, string[]? settings = null, Action<ActorPhysicsOptions>? configure = null)
    {
        string database = Quoted.DataSource(Path.Combine(Directory.CreateDirectory(folder).FullName, "node.db"));
        return StartAsync(CreateBuilder([$"ConnectionString={database}", $"Archive={ArchiveIn(folder)}", .. settings ?? []], configure, Small));
    }

    /// <summary>A single node that starts from the archive in a folder.</summary>
    public static Task<TemplateService> RestoreAsync(string folder, string time = "latest", Action<ActorPhysicsOptions>? configure = null) =>
        StartInAsync(Path.Combine(folder, $"restored-{Guid.NewGuid():n}"), [$"RestoreFrom={ArchiveIn(folder)}", $"RestoreTo={time}"], configure);

    public static Task WaitForArchiveAsync(EntityClient entities, string folder) =>
        WaitForArchiveAsync(folder, () => entities.Get<Customer>("traveller").AskAsync(new Join($"{Guid.NewGuid()}", Email: null)));

    /// <summary>Waits for a base and two more restore points, since the first may have been under way. An idle cluster would take minutes.</summary>
    public static async Task WaitForArchiveAsync(string folder, Func<Task> write)
    {
        await EntityContents.UntilAsync(() => Task.FromResult(LatestOf("bases") > 0));
        for (int goal = LatestOf("points") + 2; LatestOf("points") is var points && points < goal;)
        {
            await write();
            await EntityContents.UntilAsync(() => Task.FromResult(LatestOf("points") > points));
        }

        int LatestOf(string kind) => new DirectoryInfo(Path.Combine(ArchiveIn(folder), kind)) is { Exists: true } objects
            ? objects.EnumerateFiles("*", SearchOption.AllDirectories)
                .Max(file => (int?)int.Parse(file.Name.Split('-')[0], CultureInfo.InvariantCulture)) ?? 0
            : 0;
    }

    public async ValueTask DisposeAsync()
    {
        await app.StopAsync(CancellationToken.None);
        await app.DisposeAsync();
    }
}
