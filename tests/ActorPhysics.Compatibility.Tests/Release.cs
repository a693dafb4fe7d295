namespace ActorPhysics.Compatibility.Tests;

/// <summary>The folders under Releases, each written by the release that it is named after.</summary>
public static class Release
{
    private static readonly string Root = Path.Combine(AppContext.BaseDirectory, "Releases");

    public static IEnumerable<string> Versions => new DirectoryInfo(Root).EnumerateDirectories().Select(folder => folder.Name);

    public static TheoryData<string> All => [.. Versions];

    public static string PathOf(string version, string file) => Path.Combine(Root, version, file);
}
