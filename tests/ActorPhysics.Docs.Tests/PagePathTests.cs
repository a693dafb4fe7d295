using System.Text.RegularExpressions;
using ActorPhysics.Architecture.Tests;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

public sealed class PagePathTests
{
    /// <summary>The pages under docs/ that the messages of the latest release name.</summary>
    private static readonly string[] Released =
    [
        "operations/README.md",
        "operations/capacity.md",
        "operations/clocks.md",
        "operations/consumers.md",
        "operations/continuous-backup.md",
        "operations/diagnosis.md",
        "operations/effects.md",
        "operations/entities.md",
        "operations/halted-replicas.md",
        "operations/membership.md",
        "operations/recovery.md",
        "operations/scrub.md",
        "operations/security.md",
        "operations/settings.md",
        "operations/upgrades.md",
    ];

    private static readonly Regex ManualPath = new(@"\bdocs/[\w/-]+\.md(?:#[\w.-]*\w)?", RegexOptions.None, TimeSpan.FromMinutes(1));

    [Fact]
    public void Every_path_that_a_release_prints_leads_to_a_page() =>
        Assert.All(Released, path => Assert.True(LinkTests.Exists("docs/index.md", path)));

    [Fact]
    public void Every_path_in_the_sources_leads_straight_to_a_page()
    {
        // LinkTests names missing pages on purpose.
        string[] paths = [.. Pages.OtherFiles.Where(file => Path.GetFileName(file) != "LinkTests.cs")
            .SelectMany(file => ManualPath.Matches(Pages.Read(file)).Select(match => match.Value))
            .Distinct(StringComparer.Ordinal)];

        Assert.NotEmpty(paths);
        Assert.All(paths, path => Assert.True(LinkTests.Exists("README.md", path)));
    }

    [Fact]
    public void Only_the_index_and_the_formats_lie_outside_the_folders()
    {
        IEnumerable<string> loose = Directory.EnumerateFiles(Repository.Folder("docs"), "*.md");

        Assert.Equal(["formats.md", "index.md"], loose.Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Every_page_is_within_two_links_of_the_readme()
    {
        string index = FileOf("docs", "index.md");

        Assert.Contains(index, LinkedFrom("README.md"));
        Assert.Empty(Manual().Except(LinkedFrom("docs/index.md").Append(index)));
    }

    [Fact]
    public void The_table_of_contents_has_exactly_the_pages()
    {
        string[] listed = [.. Pages.Read("docs/toc.yml").Split()
            .Where(word => word.EndsWith(".md", StringComparison.Ordinal))
            .Select(path => FileOf("docs", path))];

        Assert.Empty(Manual().Except(listed));
        Assert.Empty(listed.Except(Manual()));
    }

    private static IEnumerable<string> Manual() => Pages.All.Select(page => FileOf("", page));

    private static IEnumerable<string> LinkedFrom(string page) =>
        Pages.Parse(page).Descendants<LinkInline>().Select(link => FileOf(Path.GetDirectoryName(page)!, link.Url!));

    private static string FileOf(string folder, string url) => Path.GetFullPath(Path.Combine(Repository.Root, folder, url.Split('#')[0]));
}
