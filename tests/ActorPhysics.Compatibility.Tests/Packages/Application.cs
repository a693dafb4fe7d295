using System.Text.Json.Nodes;

namespace ActorPhysics.Compatibility.Tests.Packages;

/// <summary>A restored console project outside the checkout.</summary>
internal sealed class Application(string folder)
{
    private readonly JsonObject _packages = JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "obj", "project.assets.json")))!["targets"]!.AsObject().Single().Value!.AsObject();

    public Dictionary<string, string> Versions => _packages.Select(package => package.Key.Split('/')).ToDictionary(parts => parts[0], parts => parts[1], StringComparer.Ordinal);

    /// <summary>The packages that ours depend on directly.</summary>
    public IEnumerable<string> DependenciesOfOurs =>
        _packages.Where(package => PackedFeed.IsOurs(package.Key)).SelectMany(package => package.Value!["dependencies"]?.AsObject() ?? []).Select(dependency => dependency.Key);

    public Task WriteAsync(string file, string text) => File.WriteAllTextAsync(Path.Combine(folder, file), text);

    /// <returns>The warnings of our analyzer, and those about analyzers that failed or were not loaded.</returns>
    public async Task<string[]> CompileAsync(params string[] options) =>
        [.. (await Sdk.RunAsync(folder, ["build", "--no-restore", "-v", "quiet", "-t:Compile", "-tl:off", .. options])).Split('\n')
            .Where(line => ((string[])["AP", "AD", "CS8032", "CS9057"]).Any(code => line.Contains($": warning {code}", StringComparison.Ordinal))).Distinct(StringComparer.Ordinal)];

    /// <returns>The names of the published files.</returns>
    public async Task<string[]> PublishAsync(string runtime)
    {
        await WriteAsync("Program.cs", "return;");
        await Sdk.RunAsync(folder, "publish", "-r", runtime, "-p:UseAppHost=false", "-v", "quiet", "-o", "out");
        return [.. new DirectoryInfo(Path.Combine(folder, "out")).GetFiles("*", SearchOption.AllDirectories).Select(file => file.Name)];
    }

    /// <returns>The lines that the program prints.</returns>
    public async Task<string[]> RunAsync(string program)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), program);
        await Sdk.RunAsync(folder, "build", "--no-restore", "-v", "quiet", "-o", "out");
        return (await Sdk.RunAsync(folder, Path.Combine("out", "Application.dll"))).Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
