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

    /// <summary>The sources, scripts and pages outside the manual that may refer to it.</summary>
    public static IEnumerable<string> OtherFiles => new[] { "src", "tests", "samples", "hocon" }
        .SelectMany(folder => FilesBelow(Repository.Folder(folder)))
        .Where(path => Path.GetExtension(path) is ".cs" or ".proto" or ".csproj" or ".props" or ".conf" or ".mutant" or ".sh" or ".md")
        .Concat(Directory.EnumerateFiles(Repository.Folder(".ci")))
        .Select(path => Path.GetRelativePath(Repository.Root, path));

    public static string Read(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    public static MarkdownDocument Parse(string path) => Markdown.Parse(Read(path), Pipeline);

    private static IEnumerable<string> FilesBelow(string folder) => Directory.EnumerateDirectories(folder)
        .Where(path => Path.GetFileName(path) is not ("bin" or "obj" or "node_modules"))
        .SelectMany(FilesBelow)
        .Concat(Directory.EnumerateFiles(folder));
}
