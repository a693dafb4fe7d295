namespace ActorPhysics.Compatibility.Tests;

/// <summary>The folders under Releases, each written by the release that it is named after.</summary>
public static class Release
{
    public static string Root { get; } = Path.Combine(AppContext.BaseDirectory, "Releases");

    public static IEnumerable<string> Versions => new DirectoryInfo(Root).EnumerateDirectories().Select(folder => folder.Name);

    public static TheoryData<string> All => [.. Versions];

    public static string Latest => Versions.MaxBy(Version.Parse)!;

    /// <summary>The releases from the given one on, oldest first.</summary>
    public static string[] Since(string first) => [.. Versions.Where(each => Version.Parse(each) >= Version.Parse(first)).OrderBy(Version.Parse)];

    /// <summary>Each case for each release from the given one on.</summary>
    public static IEnumerable<object[]> Since(string first, IEnumerable<string> cases) => Combine(Since(first), cases);

    /// <summary>Each case for each release from the given one on, except the latest.</summary>
    public static IEnumerable<object[]> BeforeLatest(string first, IEnumerable<string> cases) => Combine(Since(first)[..^1], cases);

    public static string PathOf(string version, string file) => Path.Combine(Root, version, file);

    public static IEnumerable<object[]> Combine(string[] versions, IEnumerable<string> cases) =>
        versions.SelectMany(_ => cases, (version, each) => new object[] { version, each });
}
