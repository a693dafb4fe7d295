namespace ActorPhysics.Compatibility.Tests;

/// <summary>The folders under Releases, each written by the release that it is named after.</summary>
public static class Release
{
    private static readonly string Root = Path.Combine(AppContext.BaseDirectory, "Releases");

    public static IEnumerable<string> Versions => new DirectoryInfo(Root).EnumerateDirectories().Select(folder => folder.Name);

    public static TheoryData<string> All => [.. Versions];

    /// <summary>Each case for each release from the given one on.</summary>
    public static IEnumerable<object[]> Since(string first, IEnumerable<string> cases) =>
        Versions.Where(version => Version.Parse(version) >= Version.Parse(first))
            .SelectMany(_ => cases, (version, each) => new object[] { version, each });

    public static string PathOf(string version, string file) => Path.Combine(Root, version, file);
}
