using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

/// <summary>Text that a page sets as code.</summary>
internal sealed record Mention(string Page, string Text)
{
    public static IReadOnlyList<Mention> Spans { get; } =
        [.. Pages.All.SelectMany(page => Pages.Parse(page).Descendants<CodeInline>().Select(code => new Mention(page, code.Content)))];

    public static IReadOnlyList<Mention> Blocks { get; } =
        [.. Pages.All.SelectMany(page => Pages.Parse(page).Descendants<CodeBlock>().Select(code => new Mention(page, code.Lines.ToString())))];

    /// <summary>Fails with each page and the names that <paramref name="unknownIn"/> finds in it.</summary>
    public static void AssertAllKnown(IEnumerable<Mention> mentions, Func<string, IEnumerable<string>> unknownIn)
    {
        string[] unknown = [.. mentions.SelectMany(mention => unknownIn(mention.Text).Select(name => $"{mention.Page}: {name}"))];
        Assert.True(unknown.Length == 0, string.Join('\n', unknown));
    }
}
