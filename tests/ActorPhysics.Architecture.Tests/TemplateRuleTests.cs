using System.Xml.Linq;

namespace ActorPhysics.Architecture.Tests;

/// <summary>Code that works in the project of <c>dotnet new web</c> must work in ours, and in its image.</summary>
public sealed class TemplateRuleTests
{
    private static readonly string Sources = Repository.Folder("src");
    private static readonly string Template = Path.Combine(Sources, "ActorPhysics.Templates", "content");

    /// <summary>Add a setting only if it changes no result of an application's code.</summary>
    private static readonly string[] Harmless =
    [
        "TargetFramework", "Nullable", "ImplicitUsings", "DefaultItemExcludes", "ManagePackageVersionsCentrally", "RestoreAdditionalProjectSources",
        "ActorPhysicsVersion", "ServerGarbageCollection", "PublishReadyToRun",
        "System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "System.Runtime.TieredCompilation.CallCountThreshold",
    ];

    [Fact]
    public void Neither_the_template_nor_a_package_switches_a_part_of_dotnet_off()
    {
        IEnumerable<string> settings =
            from file in FilesIn(Template, "*.csproj").Concat(FilesIn(Template, "*.props")).Concat(FilesIn(Sources, "*.targets"))
            from element in XDocument.Load(file).Descendants()
            where element.Parent?.Name == "PropertyGroup" || element.Name == "RuntimeHostConfigurationOption"
            select element.Attribute("Include")?.Value ?? element.Name.LocalName;

        Assert.Equal(Harmless.Order(StringComparer.Ordinal), settings.Distinct().Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(" libicu")]
    [InlineData(" tzdata")]
    [InlineData(" libgssapi-krb5")]
    [InlineData(" --create-home")]
    public void The_image_has_what_dotnet_expects_of_its_system(string part) => Assert.Contains(
        File.ReadLines(Path.Combine(Template, "deploy", "Dockerfile")),
        line => !line.StartsWith('#') && line.Contains(part, StringComparison.Ordinal));

    [Fact]
    public void What_the_application_logs_as_information_is_shown() =>
        Assert.Contains("\"Default\": \"Information\"", File.ReadAllText(Path.Combine(Template, "appsettings.json")), StringComparison.Ordinal);

    [Theory]
    [InlineData("empty")]
    [InlineData("entity")]
    [InlineData("machine")]
    public void A_new_service_asks_for_authorization(string kind) =>
        Assert.Contains("physics.NeedsAuthorization = true;", File.ReadAllText(Path.Combine(Template, kind, "Program.cs")), StringComparison.Ordinal);

    private static IEnumerable<string> FilesIn(string folder, string pattern) => Directory.GetFiles(folder, pattern, SearchOption.AllDirectories)
        .Where(file => !Path.GetRelativePath(folder, file).Split(Path.DirectorySeparatorChar).Intersect(["bin", "obj"]).Any());
}
