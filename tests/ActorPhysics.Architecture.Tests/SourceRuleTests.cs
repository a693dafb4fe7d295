using System.Text.RegularExpressions;

namespace ActorPhysics.Architecture.Tests;

/// <summary>Rules about the text of the sources that no compiler checks.</summary>
public sealed partial class SourceRuleTests
{
    [Fact]
    public void One_file_decodes_IL() => Assert.Equal(
        ["MethodCode.cs"],
        Repository.Sources("src").Where(path => File.ReadAllText(path).Contains("GetILAsByteArray", StringComparison.Ordinal))
            .Select(Path.GetFileName));

    [Fact]
    [Trait("Seed", "4.1")]
    public void Nobody_but_Quorums_knows_what_a_majority_is()
    {
        string quorums = Path.Combine("ActorPhysics.Core", "Quorums");

        // The simulator's judge counts by itself: it could not see a mistake that it shared with the product.
        string judge = Path.Combine("Monitors", "QuorumArithmetic.cs");
        Assert.DoesNotContain(
            Repository.Sources("src"),
            path => !path.Contains(quorums, StringComparison.Ordinal) && !path.EndsWith(judge, StringComparison.Ordinal) && Majority().IsMatch(File.ReadAllText(path)));
    }

    [Fact]
    public void No_exception_is_swallowed_and_no_test_sleeps()
    {
        Assert.Empty(Offenders(EmptyCatch(), "src", "tests", "samples"));
        Assert.Empty(Offenders(Sleep(), "src", "tests", "samples")
            // It waits for nothing: to take time is what a slow disk does.
            .Except([Path.Combine("samples", "Banking", "SlowDisk.cs")]));
    }

    [Fact]
    [Trait("Pitfall", "27")]
    public void The_disk_is_touched_in_its_places_only()
    {
        string[] places =
        [
            Path.Combine("ActorPhysics.Nodes", "Storage"), Path.Combine("ActorPhysics.Nodes", "Backup"),
            Path.Combine("ActorPhysics.Nodes", "Replicas", "Stores"),
        ];
        Assert.Empty(Repository.Sources("src")
            .Where(path => !places.Any(place => path.Contains(place, StringComparison.Ordinal)))
            .Where(path => DiskWrite().IsMatch(File.ReadAllText(path)))
            .Select(path => Path.GetRelativePath(Repository.Root, path))
            // They store nothing of a node: standard output, a copy that is only read, and an empty lock file.
            .Where(path => Path.GetFileName(path) is not ("ConsumeCommand.cs" or "VerifyCommand.cs" or "FileLock.cs"))
            .ToArray());
    }

    [Fact]
    [Trait("Pitfall", "27")]
    public void Nothing_relies_on_a_flush_that_hides_a_failed_fsync() => Assert.Empty(Offenders(UncheckedFlush(), "src", "samples"));

    private static IEnumerable<string> Offenders(Regex pattern, params string[] folders) => folders
        .SelectMany(Repository.Sources)
        .Where(path => Path.GetFileName(path) != $"{nameof(SourceRuleTests)}.cs" && pattern.IsMatch(File.ReadAllText(path)))
        .Select(path => Path.GetRelativePath(Repository.Root, path));

    [GeneratedRegex(@"/ 2\)? \+ 1", RegexOptions.NonBacktracking)]
    private static partial Regex Majority();

    [GeneratedRegex(@"catch\s*(\([^)]*\))?\s*\{\s*\}", RegexOptions.NonBacktracking)]
    private static partial Regex EmptyCatch();

    [GeneratedRegex(@"[Ff]lushToDisk|\.Flush\(\s*true|FileOptions\.WriteThrough", RegexOptions.NonBacktracking)]
    private static partial Regex UncheckedFlush();

    [GeneratedRegex(@"Thread\.Sleep\(", RegexOptions.NonBacktracking)]
    private static partial Regex Sleep();

    [GeneratedRegex(@"new FileStream\(|RandomAccess\.|FlushToDisk|File\.OpenHandle", RegexOptions.NonBacktracking)]
    private static partial Regex DiskWrite();
}
