using System.Diagnostics;
using ActorPhysics.Architecture.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Docs.Tests;

/// <summary>Runs <c>dotnet new</c> with a list of templates of its own.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TemplateNameTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("template-");

    [Theory]
    [InlineData("Shop", "shop", false)]
    [InlineData("3D.Print_Shop", "app-3d-print-shop", true)]
    public async Task Everything_is_named_for_the_project(string project, string label, bool isEmpty)
    {
        string output = Path.Combine(_folder.FullName, project);
        await NewAsync("install", Path.Combine(Repository.Root, ExampleTests.Template));

        await NewAsync("actorphysics", "--output", output, "--empty", $"{isEmpty}", "--no-update-check");

        string text = string.Concat(Directory.GetFiles(output, "*", SearchOption.AllDirectories).Select(File.ReadAllText));
        Assert.DoesNotContain("bank", text, StringComparison.OrdinalIgnoreCase);
        Assert.Contains($"AddActorPhysics(\"{label}\"", text, StringComparison.Ordinal);
        Assert.Contains($"serviceName: {label}-nodes", text, StringComparison.Ordinal);
        Assert.Equal(!isEmpty, text.Contains("deposit", StringComparison.OrdinalIgnoreCase));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private async Task NewAsync(params string[] arguments)
    {
        string hive = Path.Combine(_folder.FullName, "hive");
        var start = new ProcessStartInfo("dotnet", ["new", .. arguments, "--debug:custom-hive", hive]) { RedirectStandardError = true };
        using Process process = Process.Start(start)!;
        string errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, errors);
    }
}
