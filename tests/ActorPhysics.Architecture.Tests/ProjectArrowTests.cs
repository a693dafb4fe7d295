using System.Reflection;
using System.Xml.Linq;

namespace ActorPhysics.Architecture.Tests;

/// <summary>The arrows between projects go one way, and the pure half knows nothing but itself (design §2).</summary>
public sealed class ProjectArrowTests
{
    private static readonly ILookup<string, string> Drawn = File
        .ReadLines(Path.Combine(Repository.Root, "docs", "design", "architecture.md"))
        .Select(line => line.Trim().Split(" --> "))
        .Where(sides => sides.Length == 2)
        .SelectMany(sides => sides[1].Split(" & ").Select(target => (Source: sides[0], Target: target)))
        .ToLookup(arrow => arrow.Source, arrow => arrow.Target);

    private static readonly string[] Pure = ["Core", "Protocol", "Checking"];

    private static readonly string[] All = [.. Directory.GetDirectories(Repository.Folder("src"))
        .Select(folder => Path.GetFileName(folder)["ActorPhysics.".Length..])];

    public static TheoryData<string> Projects => [.. All];

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_sees_what_the_picture_shows(string project) =>
        Assert.Equal(Below(project, each => Drawn[each]), Below(project, References));

    [Fact]
    public void A_front_end_has_no_consensus_storage_or_checker() => Assert.Equal(
        ["Analyzers", "Client", "Contracts", "Core", "Entities", "Machines", "Serialization", "Wire"],
        Below("Entities.Http", References));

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

        Assert.Contains("ActorPhysics.Nodes", loaded);
        Assert.DoesNotContain("ActorPhysics.Checking", loaded);
    }

    [Fact]
    public void Few_projects_see_the_internals_of_others()
    {
        string[] friends = [.. All.SelectMany(project => Elements(project, "InternalsVisibleTo"))];
        Assert.InRange(friends.Count(friend => !friend.EndsWith(".Tests", StringComparison.Ordinal)), 1, 45);
        Assert.All(Elements("Serialization", "InternalsVisibleTo"), friend => Assert.EndsWith(".Tests", friend, StringComparison.Ordinal));
    }

    private static string[] Below(string project, Func<string, IEnumerable<string>> arrows) =>
        [.. arrows(project).SelectMany(each => Below(each, arrows).Append(each)).Distinct().Order(StringComparer.Ordinal)];

    private static IEnumerable<string> References(string project) => Elements(project, "ProjectReference")
        .Select(path => Path.GetFileNameWithoutExtension(path.Replace('\\', '/'))["ActorPhysics.".Length..]);

    private static IEnumerable<string> Elements(string project, string name) => XDocument
        .Load(Path.Combine(Repository.Folder("src"), $"ActorPhysics.{project}", $"ActorPhysics.{project}.csproj"))
        .Descendants(name)
        .Select(element => element.Attribute("Include")!.Value);
}
