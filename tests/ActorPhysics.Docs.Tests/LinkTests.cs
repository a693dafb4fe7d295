using ActorPhysics.Architecture.Tests;
using Markdig;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

public sealed class LinkTests
{
    [Fact]
    public void Every_link_leads_to_a_file_and_an_anchor()
    {
        IEnumerable<string> others = Pages.OtherFiles.Where(file => Path.GetExtension(file) == ".md").Append("CHANGELOG.md");
        string[] broken = [.. Pages.All.Concat(others).SelectMany(page => Pages.Parse(page).Descendants<LinkInline>()
            .Where(link => !link.Url!.Contains("://", StringComparison.Ordinal) && !Exists(page, link.Url))
            .Select(link => $"{page}: {link.Url}"))];
        Assert.True(broken.Length == 0, string.Join('\n', broken));
    }

    [Theory]
    [InlineData("docs/missing.md")]
    [InlineData("docs/engine/concepts.md#missing")]
    [InlineData("#missing")]
    public void A_broken_link_is_noticed(string url) => Assert.False(Exists("README.md", url));

    internal static bool Exists(string page, string url)
    {
        string[] parts = url.Split('#');
        string target = Path.Combine(Repository.Root, parts[0].Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, parts[0]));
        return Path.Exists(target) && (parts.Length == 1 || Pages.Parse(target).ToHtml(Pages.Pipeline).Contains($" id=\"{parts[1]}\"", StringComparison.Ordinal));
    }
}
