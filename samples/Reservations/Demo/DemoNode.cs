using Microsoft.Extensions.Logging;

namespace ActorPhysics.Samples.Reservations;

/// <summary>The service with its page, as a child process that ends with its standard input.</summary>
internal static class DemoNode
{
    public static async Task RunAsync(string[] args)
    {
        new Thread(() => Environment.Exit(Console.In.ReadToEnd().Length)) { IsBackground = true }.Start();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = args, ContentRootPath = AppContext.BaseDirectory });
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        await using WebApplication app = Service.Build(builder);
        app.MapGet("/", () => Results.Stream(typeof(DemoNode).Assembly.GetManifestResourceStream("index.html")!, "text/html"));
        app.MapGet("/seats.js", () => Results.Stream(typeof(DemoNode).Assembly.GetManifestResourceStream("seats.js")!, "text/javascript"));
        app.MapActorPhysicsDashboard();
        await app.RunAsync();
    }
}
