using Microsoft.CodeAnalysis;

namespace ActorPhysics.Analyzers.Tests;

/// <summary>In a test's source, a finding is expected at each <c>[|span|]</c>, and nowhere else.</summary>
internal static class Marks
{
    public static string Remove(string marked) => marked.Replace("[|", "", StringComparison.Ordinal).Replace("|]", "", StringComparison.Ordinal);

    public static void AssertFound(string rule, IEnumerable<string> files, IEnumerable<Diagnostic> found)
    {
        IEnumerable<string> expected = files.SelectMany(file => file.Split("[|").Skip(1))
            .Select(rest => $"{rule} at {rest[..rest.IndexOf("|]", StringComparison.Ordinal)]}");
        Assert.Equal(Lines(expected), Lines(found.Select(Describe)));
    }

    private static string Lines(IEnumerable<string> findings) => string.Join('\n', findings.Order(StringComparer.Ordinal));

    private static string Describe(Diagnostic found) => found.Id is "AP0000" or "AD0001"
        ? found.ToString()
        : $"{found.Id} at {found.Location.SourceTree!.GetText().ToString(found.Location.SourceSpan)}";
}
