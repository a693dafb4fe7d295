using System.IO.Compression;
using System.Reflection;
using System.Text.Json;
using System.Xml.Linq;

namespace ActorPhysics.Compatibility.Tests.Packages;

/// <summary>The libraries that these tests were built with, packed into a temporary feed.</summary>
public sealed class PackedFeed : IAsyncLifetime
{
    // No package cache holds this version.
    private const string Version = "0.0.0-packed";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-packages-");

    private static string Checkout => BuildProperty("Checkout");

    private string Feed => Path.Combine(_folder.FullName, "feed");

    public static bool IsOurs(string package) => package.StartsWith("ActorPhysics.", StringComparison.Ordinal);

    public async Task InitializeAsync()
    {
        IEnumerable<string> libraries = Directory.GetDirectories(Path.Combine(Checkout, "src"))
            .Select(Path.GetFileName)
            .Except(["ActorPhysics.Analyzers", "ActorPhysics.Cli", "ActorPhysics.Templates"])
            .Select(name => $"src/{name}/{name}.csproj");
        string filter = Path.Combine(_folder.FullName, "libraries.slnf");
        await File.WriteAllTextAsync(filter, JsonSerializer.Serialize(new { solution = new { path = Path.Combine(Checkout, "ActorPhysics.sln"), projects = libraries } }));
        await Sdk.RunAsync(
            Checkout, "pack", filter, "--no-build", "-c", BuildProperty("Configuration"), "-v", "quiet", "-m:1", "-o", Feed, $"-p:Version={Version}", "-p:IncludeSymbols=false");
    }

    public Task DisposeAsync()
    {
        _folder.Delete(recursive: true);
        return Task.CompletedTask;
    }

    /// <summary>The ranges of versions by which our packages depend on the wanted ones.</summary>
    internal IEnumerable<string> ReadRanges(Func<string, bool> isWanted)
    {
        foreach (string file in Directory.GetFiles(Feed, "*.nupkg"))
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            using Stream manifest = package.Entries.Single(entry => entry.Name.EndsWith(".nuspec", StringComparison.Ordinal)).Open();
            foreach (XElement dependency in XDocument.Load(manifest).Descendants().Where(each => each.Name.LocalName == "dependency"))
            {
                if (isWanted(dependency.Attribute("id")!.Value))
                {
                    yield return dependency.Attribute("version")!.Value;
                }
            }
        }
    }

    /// <summary>Restores a new application. Other packages than ours get the versions of Directory.Packages.props.</summary>
    internal async Task<Application> RestoreAsync(IEnumerable<string> references)
    {
        var project = new XElement(
            "Project",
            new XAttribute("Sdk", "Microsoft.NET.Sdk"),
            new XElement(
                "PropertyGroup",
                new XElement("OutputType", "Exe"),
                new XElement("TargetFramework", BuildProperty("TargetFramework")),
                new XElement("ImplicitUsings", "enable"),
                new XElement("NuGetAudit", false),
                new XElement("RestoreAdditionalProjectSources", Feed),
                new XElement("RestorePackagesPath", Path.Combine(_folder.FullName, "packages")),
                new XElement("RestoreAdditionalProjectFallbackFolders", BuildProperty("NuGetPackageRoot"))),
            new XElement("ItemGroup", references.Select(name => new XElement("PackageReference", new XAttribute("Include", name), new XAttribute("Version", VersionOf(name))))));
        string folder = _folder.CreateSubdirectory(Path.GetRandomFileName()).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "Application.csproj"), project.ToString());
        await Sdk.RunAsync(folder, "restore", "-v", "quiet");
        return new Application(folder);
    }

    private static string VersionOf(string package)
    {
        var central = XDocument.Load(Path.Combine(Checkout, "Directory.Packages.props"));
        return IsOurs(package) ? Version : central.Descendants("PackageVersion").Single(each => each.Attribute("Include")!.Value == package).Attribute("Version")!.Value
            .Replace("$(AkkaVersion)", central.Descendants("AkkaVersion").Single().Value, StringComparison.Ordinal);
    }

    private static string BuildProperty(string name) => typeof(PackedFeed).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == name).Value!;
}
