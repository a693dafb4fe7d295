using System.Runtime.InteropServices;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Hosts.Tests.Template;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>The template's program runs as one node, and brings about its own end once it has started.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NodeExitTests
{
    private const string Report = "error: the actor system ended: ";

    private const string Ending = """
        app.Lifetime.ApplicationStarted.Register(() =>
        {
            var system = app.Services.GetRequiredService<Akka.Actor.ActorSystem>();
            var cluster = Akka.Cluster.Cluster.Get(system);
            cluster.RegisterOnMemberUp(app.Configuration["End"] switch
            {
                "terminate" => () => system.Terminate(),
                "down" => () => cluster.Down(cluster.SelfAddress),
                "stop" => () => app.Lifetime.StopApplication(),
                "none" => () => { },
                var actor => () => system.ActorSelection(actor).Tell(Akka.Actor.Kill.Instance),
            });
        });
        switch (app.Configuration["Runner"])
        {
            case "Run":
                app.Run();
                break;
            case "Dispose":
                await app.StartAsync();
                var stopping = Task.Delay(-1, app.Lifetime.ApplicationStopping);
                var lifetime = app.Lifetime;
                await app.DisposeAsync();
                await Task.WhenAny(stopping);
                lifetime.StopApplication(); // waits for the other callbacks
                break;
            default:
                await app.RunActorPhysicsAsync();
                break;
        }
        """;

    private const string OwnHocon = """
        builder.AddActorPhysics("bank", beforeNode: (akka, _) => Akka.Hosting.AkkaHostingExtensions.AddHocon(
            akka, $"akka.coordinated-shutdown.exit-clr = {builder.Configuration["ExitClr"]}", Akka.Hosting.HoconAddMode.Prepend), configure:
        """;

    private static readonly Lazy<string> Program = new(() => TemplateService.Compile("EndingService", source => source
        .Replace("await app.RunActorPhysicsAsync();", Ending, StringComparison.Ordinal)
        .Replace("builder.AddActorPhysics(\"bank\",", OwnHocon, StringComparison.Ordinal)));

    [Fact]
    public async Task A_service_whose_remoting_has_stopped_fails_and_says_so() =>
        AssertFailed(await RunAsync("RunActorPhysicsAsync", "/system/endpointManager"), 1, "Akka.Remote has stopped listening");

    [Theory]
    [InlineData("Run", "/user/actorphysics", 1, "the node's actor has stopped")]
    [InlineData("Run", "down", 255, "the Akka cluster has downed this member")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_service_that_ends_unasked_fails_and_says_why(string runner, string end, int code, string reason) =>
        AssertFailed(await RunAsync(runner, end), code, reason);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_service_whose_guardian_has_failed_fails_and_says_so()
    {
        CliResult result = await RunAsync("Run", "/user");

        Assert.NotEqual(0, result.ExitCode);
        Assert.StartsWith(Report, result.Errors, StringComparison.Ordinal);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_service_fails_also_if_Akka_ends_the_process() =>
        AssertFailed(await RunAsync("Run", "/user/actorphysics", exitClr: "on"), 1, "the node's actor has stopped");

    [Theory]
    [InlineData("Run", "stop")]
    [InlineData("RunActorPhysicsAsync", "terminate")]
    [InlineData("Dispose", "none")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_service_that_is_stopped_or_disposed_of_succeeds(string runner, string end)
    {
        CliResult result = await RunAsync(runner, end);

        Assert.True(result is { ExitCode: 0, Errors: "" }, result.ToString());
    }

    private static void AssertFailed(CliResult result, int code, string reason)
    {
        Assert.True((result.ExitCode & 0xFF) == code, result.ToString());
        Assert.StartsWith(Report + reason, Assert.Single(result.Errors.Trim().Split('\n')), StringComparison.Ordinal);
    }

    private static async Task<CliResult> RunAsync(string runner, string end, string exitClr = "off")
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("actorphysics-exit-");
        string[] arguments =
        [
            "exec", "--runtimeconfig", Path.Combine(AppContext.BaseDirectory, "actorphysics.runtimeconfig.json"),
            "--depsfile", Path.Combine(AppContext.BaseDirectory, TemplateService.Dependencies), Program.Value,
            $"--contentRoot={folder.FullName}", "--urls=http://127.0.0.1:0", $"--Physics:DataDirectory={folder.FullName}/node",
            "--Physics:NeedsAuthorization=false", "--Physics:Archive=none",
            $"--Physics:Nodes:0=127.0.0.1:{LoopbackPorts.Find(1)[0]}", $"--Runner={runner}", $"--End={end}", $"--ExitClr={exitClr}",
        ];
        try
        {
            string dotnet = Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../../dotnet");
            return await Cli.Tests.Cli.RunAsync(dotnet, Eventually.Patience, arguments);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
