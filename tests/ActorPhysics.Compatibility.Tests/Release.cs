namespace ActorPhysics.Compatibility.Tests;

/// <summary>The folders under Releases, each written by the release that it is named after.</summary>
public static class Release
{
    private static readonly string Root = Path.Combine(AppContext.BaseDirectory, "Releases");

    public static IEnumerable<string> Versions => new DirectoryInfo(Root).EnumerateDirectories().Select(folder => folder.Name);

    public static TheoryData<string> All => [.. Versions];

    /// <summary>The releases from the given one on, oldest first.</summary>
    public static string[] Since(string first) => [.. Versions.Where(each => Version.Parse(each) >= Version.Parse(first)).OrderBy(Version.Parse)];

    /// <summary>Each case for each release from the given one on.</summary>
    public static IEnumerable<object[]> Since(string first, IEnumerable<string> cases) => Combine(Since(first), cases);

    /// <summary>Each case for the given release and for the latest.</summary>
    public static IEnumerable<object[]> FirstAndLatest(string first, IEnumerable<string> cases) => Combine([first, Since(first)[^1]], cases);

    /// <summary>What <see cref="FirstAndLatest"/> leaves out.</summary>
    public static IEnumerable<object[]> Intermediate(string first, IEnumerable<string> cases) => Combine(Since(first)[1..^1], cases);

    public static string PathOf(string version, string file) => Path.Combine(Root, version, file);

    private static IEnumerable<object[]> Combine(string[] versions, IEnumerable<string> cases) =>
        versions.SelectMany(_ => cases, (version, each) => new object[] { version, each });
}
