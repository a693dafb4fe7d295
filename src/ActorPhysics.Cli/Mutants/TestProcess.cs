using System.Xml.Linq;

namespace ActorPhysics.Cli.Mutants;

/// <summary>Runs the tests of a test build in a process of their own.</summary>
internal static class TestProcess
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    public static async Task<TestResults> RunAsync(TestBuild build, TestSelection tests, CancellationToken cancellation)
    {
        string report = build.PathOf(Path.GetRandomFileName() + ".trx");
        string[] arguments =
        [
            build.PathOf(tests.Project + ".dll"), $"--TestCaseFilter:{tests.Filter}",
            $"--logger:trx;LogFileName={report}", $"--ResultsDirectory:{build.Folder.FullName}",

            // Otherwise xUnit computes the cases of every theory of the project before it applies the filter.
            "--", "xUnit.PreEnumerateTheories=false",
        ];
        ChildOutcome runner = await ChildProcess.RunAsync(Sdk.TestRunner, arguments, Patience, cancellation);
        return TestResults.Read(runner, File.Exists(report) ? XDocument.Load(report) : new XDocument());
    }
}
