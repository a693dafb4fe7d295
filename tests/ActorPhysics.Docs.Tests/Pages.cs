using ActorPhysics.Architecture.Tests;
using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Syntax;

namespace ActorPhysics.Docs.Tests;

/// <summary>The README, CONTRIBUTING.md and the pages under docs/, by their paths in the repository.</summary>
internal static class Pages
{
    public static MarkdownPipeline Pipeline { get; } = new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    public static IEnumerable<string> All => Directory.EnumerateFiles(Repository.Folder("docs"), "*.md", SearchOption.AllDirectories)
        .Select(path => Path.GetRelativePath(Repository.Root, path))
        .Concat(["README.md", "CONTRIBUTING.md"]);

    public static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    public static MarkdownDocument Parse(string path) => Markdown.Parse(Read(path), Pipeline);
}
