using System.Reflection;
using System.Xml.Linq;

namespace ActorPhysics.Architecture.Tests;

/// <summary>The arrows between projects go one way, and the pure half knows nothing but itself (design §2).</summary>
public sealed class ProjectArrowTests
{
    private static readonly SortedDictionary<string, string[]> Allowed = new(StringComparer.Ordinal)
    {
        ["Core"] = [],
        ["Templates"] = [],
        ["Aspire"] = [],
        ["Protocol"] = ["Core"],
        ["Checking"] = ["Core"],
        ["Contracts"] = [],
        ["Serialization"] = ["Contracts"],
        ["Wire"] = ["Contracts", "Serialization", "Core", "Protocol"],
        ["Analyzers"] = [],
        ["Actors"] = ["Core", "Protocol", "Wire", "Analyzers"],
        ["Effects"] = ["Core", "Protocol", "Wire", "Actors"],
        ["Receivers"] = ["Core", "Protocol", "Wire", "Actors"],
        ["Node"] = ["Core", "Protocol", "Checking", "Wire", "Actors", "Effects", "Client"],
        ["RocksDb"] = ["Actors"],
        ["S3"] = ["Node"],
        ["AzureBlobs"] = ["Node"],
        ["Entities.Machine"] = ["Actors"],
        ["Entities"] = ["Effects", "Client", "Entities.Machine"],
        ["Entities.Http"] = ["Entities"],
        ["Entities.Runtime"] = ["Node", "Entities"],
        ["Http"] = ["Node", "Client", "Entities.Http", "Entities.Runtime"],
        ["Hosting"] = ["Core", "Protocol", "Wire", "Actors", "Effects", "Node", "Entities.Runtime"],
        ["AspNetCore"] = ["Akka", "Http", "RocksDb"],
        ["Akka.TestKit"] = ["Akka"],
        ["Akka"] = ["Core", "Protocol", "Wire", "Actors", "Effects", "Node", "Hosting", "Client"],
        ["Simulation"] = ["Core", "Protocol", "Wire", "Actors", "Checking", "Client", "Node", "Entities.Runtime"],
        ["Client"] = ["Core", "Wire"],
        ["Cli"] = ["Akka", "Hosting", "Http", "RocksDb", "S3", "AzureBlobs", "Client", "Simulation", "Checking"],
    };

    private static readonly string[] Pure = ["Core", "Protocol", "Checking"];

    public static TheoryData<string> Projects => [.. Directory.GetDirectories(Repository.Folder("src"))
        .Select(folder => Path.GetFileName(folder)["ActorPhysics.".Length..])];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_refers_only_to_those_below_it(string project)
    {
        Assert.True(Allowed.TryGetValue(project, out string[]? below), $"say in this test what {project} may refer to");
        Assert.Empty(References(project).Except(below));
    }

    [Theory]
    [InlineData("Core")]
    [InlineData("Protocol")]
    [InlineData("Checking")]
    [InlineData("Contracts")]
    public void A_pure_project_has_no_packages_of_its_own(string project) => Assert.Empty(Elements(project, "PackageReference"));

    [Fact]
    public void The_pure_projects_are_under_banned_symbols()
    {
        string shared = File.ReadAllText(Path.Combine(Repository.Root, "Directory.Build.props"));
        Assert.All(Pure, project => Assert.Contains($"'ActorPhysics.{project}'", shared, StringComparison.Ordinal));
        string banned = File.ReadAllText(Path.Combine(Repository.Folder("src"), "BannedSymbols.txt"));
        Assert.All(
            (string[])["System.Threading", "System.IO", "System.Random", "System.DateTime", "System.HashCode", "System.Guid.NewGuid"],
            symbol => Assert.Contains(symbol, banned, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(typeof(Core.Coordinates.LogIndex))]
    [InlineData(typeof(Protocol.Line.LineReplica))]
    public void A_pure_assembly_needs_nothing_that_runs_waits_or_reaches_out(Type inside)
    {
        // What the compiler kept of references tells what is used, whatever the project file says.
        string[] worldly = ["System.Threading", "System.Net", "System.IO.Pipelines", "System.Console", "System.Diagnostics.Process", "Google.Protobuf", "Microsoft.Extensions"];
        IEnumerable<string> used = inside.Assembly.GetReferencedAssemblies().Select(name => name.Name!);
        Assert.DoesNotContain(used, name => worldly.Any(prefix => name.StartsWith(prefix, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_service_loads_no_history_checker()
    {
        HashSet<string> loaded = [];
        for (var next = new Stack<string>(["ActorPhysics.Akka", "ActorPhysics.Http"]); next.TryPop(out string? name);)
        {
            if (name.StartsWith("ActorPhysics.", StringComparison.Ordinal) && loaded.Add(name))
            {
                Array.ForEach(Assembly.Load(name).GetReferencedAssemblies(), used => next.Push(used.Name!));
            }
        }

        Assert.Contains("ActorPhysics.Node", loaded);
        Assert.DoesNotContain("ActorPhysics.Checking", loaded);
    }

    [Fact]
    public void Few_projects_see_the_internals_of_others()
    {
        string[] friends = [.. Allowed.Keys.SelectMany(project => Elements(project, "InternalsVisibleTo"))];
        Assert.InRange(friends.Count(friend => !friend.EndsWith(".Tests", StringComparison.Ordinal)), 1, 45);
        Assert.All(Elements("Serialization", "InternalsVisibleTo"), friend => Assert.EndsWith(".Tests", friend, StringComparison.Ordinal));
    }

    private static IEnumerable<string> References(string project) => Elements(project, "ProjectReference")
        .Select(path => Path.GetFileNameWithoutExtension(path.Replace('\\', '/'))["ActorPhysics.".Length..]);

    private static IEnumerable<string> Elements(string project, string name) => XDocument
        .Load(Path.Combine(Repository.Folder("src"), $"ActorPhysics.{project}", $"ActorPhysics.{project}.csproj"))
        .Descendants(name)
        .Select(element => element.Attribute("Include")!.Value);
}
