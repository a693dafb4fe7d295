using System.Reflection;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Cli.Tests;

public sealed class VersionTests
{
    [Fact]
    public async Task The_command_line_shows_its_commit_and_the_libraries_do_not()
    {
        string version = typeof(GroupId).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion;
        bool isClone = Path.Exists(Checkout.Around(AppContext.BaseDirectory)!.PathOf(".git"));

        CliResult result = await Cli.RunAsync("--version");

        Assert.Equal(0, result.ExitCode);
        string[] shown = result.Output.Trim().Split('+');
        Assert.Equal(version, shown[0]);
        Assert.Matches(isClone ? "^[0-9a-f]{40}$" : "^([0-9a-f]{40})?$", shown.ElementAtOrDefault(1) ?? "");
    }
}
