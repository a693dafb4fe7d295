using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace ActorPhysics.Cli.Tests.Mutants;

/// <summary>Keeps the mutants of <c>tests/mutants</c> from going stale while the sources move on.</summary>
public sealed class MutantFilesTests
{
    private readonly Checkout _checkout = Checkout.Around(AppContext.BaseDirectory) ?? throw new InvalidOperationException("the tests run outside of a checkout");
    private readonly Dictionary<string, CSharpCompilation> _projects = new(StringComparer.Ordinal);

    [Fact]
    public void Every_mutant_applies_exactly_once_per_hunk()
    {
        IReadOnlyList<Mutant> mutants = _checkout.Mutants();
        Assert.NotEmpty(mutants);
        Assert.All(mutants, mutant => Assert.NotEmpty(_checkout.Apply(mutant)));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Every_mutant_compiles() => Assert.All(_checkout.Mutants(), mutant => Assert.Empty(ErrorsOf(mutant)));

    [Fact]
    public void A_project_that_writes_no_logs_still_gets_the_JSON_generator() =>
        Assert.Contains("System.Text.Json.SourceGeneration.dll", Sdk.GeneratorsOf(_checkout.PathOf("src/ActorPhysics.Wire")).Select(Path.GetFileName));

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void A_mutant_that_names_a_missing_member_does_not_compile()
    {
        Mutant mutant = _checkout.Mutants().Single(mutant => mutant.Name == "snapshot-read-misses-late-commits");
        Mutant stale = mutant with { Hunks = [mutant.Hunks[0] with { With = "past.Missing(time, then =>" }] };
        Assert.Contains("'Missing'", Assert.Single(ErrorsOf(stale)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(FailureClass.PhantomCommit)]
    [InlineData(FailureClass.ResurrectedHistory)]
    [InlineData(FailureClass.SplitBrain)]
    [InlineData(FailureClass.ReadAnomaly)]
    [InlineData(FailureClass.DataLossOnRecovery)]
    [InlineData(FailureClass.TrimCliff)]
    [InlineData(FailureClass.NoProgress)]
    [InlineData(FailureClass.ZombieSideEffect)]
    [Trait("Seed", "7.2")]
    public void Each_failure_class_has_at_least_two_mutants(FailureClass failure) =>
        Assert.True(_checkout.Mutants().Count(mutant => mutant.Class == failure) >= 2);

    /// <summary>Binds only the changed files, which takes a fraction of the time of a compilation. No generator runs, so a logging method lacks its body (CS8795).</summary>
    private IEnumerable<string> ErrorsOf(Mutant mutant) => _checkout.Apply(mutant).GroupBy(file => Checkout.ProjectOf(file.Key), StringComparer.Ordinal).SelectMany(files =>
    {
        SyntaxTree[] changed = [.. files.Select(file => CSharpSyntaxTree.ParseText(file.Value, path: file.Key))];
        CSharpCompilation project = changed.Aggregate(
            Load(files.Key), (before, tree) => before.ReplaceSyntaxTree(before.SyntaxTrees.Single(old => old.FilePath == tree.FilePath), tree));
        return changed.SelectMany(tree => project.GetSemanticModel(tree).GetDiagnostics())
            .Where(found => found is { Severity: DiagnosticSeverity.Error, Id: not "CS8795" })
            .Select(found => found.ToString());
    });

    private CSharpCompilation Load(string project)
    {
        var compiler = new AssemblyCompiler(_checkout);
        return _projects[project] = _projects.GetValueOrDefault(project) ?? CSharpCompilation.Create(
            project,
            compiler.SourcesOf(project).Select(file => CSharpSyntaxTree.ParseText(File.ReadAllText(_checkout.PathOf(file)), path: file)),
            compiler.ReferencesOf(project, AppContext.BaseDirectory).Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true)
                .WithSpecificDiagnosticOptions([new("APINTERNAL", ReportDiagnostic.Suppress)]));
    }
}
