using System.Globalization;
using System.Xml.Linq;

namespace ActorPhysics.Cli.Mutants;

/// <summary>The outcome of a run of tests, by the full names of their methods. A skipped method is in neither list.</summary>
/// <param name="Succeeded">The runner exited with 0, which it also does if no test ran.</param>
/// <param name="Passed">The methods with a passed case and no failed one, the fastest first.</param>
/// <param name="Failed">The methods with a failed case.</param>
/// <param name="Log">What the runner printed.</param>
internal sealed record TestResults(bool Succeeded, IReadOnlyList<string> Passed, IReadOnlyList<string> Failed, string Log)
{
    private static readonly XNamespace Trx = "http://microsoft.com/schemas/VisualStudio/TeamTest/2010";

    private static readonly string[] LinkErrors =
        [nameof(MissingMethodException), nameof(MissingFieldException), nameof(TypeLoadException), "Could not load file or assembly"];

    /// <summary>A failure that a whole build would have shown as a compiler error. Only the patched projects are compiled.</summary>
    public string? LinkError { get; init; }

    /// <param name="report">In the TRX format; empty if the runner wrote none.</param>
    public static TestResults Read(ChildOutcome runner, XDocument report)
    {
        ILookup<string?, XElement> definitions = report.Descendants(Trx + "UnitTest").ToLookup(test => test.Attribute("id")?.Value);
        IGrouping<string, XElement>[] methods =
        [
            .. report.Descendants(Trx + "UnitTestResult")
                .GroupBy(result => MethodOf(definitions[result.Attribute("testId")?.Value].First()))
                .OrderBy(method => method.Sum(SecondsOf)),
        ];
        string[] failed = [.. MethodsWith("Failed")];
        return new TestResults(runner.ExitCode == 0, [.. MethodsWith("Passed").Except(failed)], failed, $"{runner.Output} {runner.Errors}".Trim())
        {
            LinkError = report.Descendants(Trx + "Message").Select(message => message.Value).FirstOrDefault(IsLinkError),
        };

        IEnumerable<string> MethodsWith(string outcome) =>
            methods.Where(method => method.Any(result => result.Attribute("outcome")?.Value == outcome)).Select(method => method.Key);
    }

    private static bool IsLinkError(string message) => LinkErrors.Any(error => message.Contains(error, StringComparison.Ordinal));

    private static string MethodOf(XElement definition)
    {
        XElement method = definition.Element(Trx + "TestMethod")!;
        return $"{method.Attribute("className")!.Value}.{method.Attribute("name")!.Value}";
    }

    private static double SecondsOf(XElement result) =>
        result.Attribute("duration") is { } duration ? TimeSpan.Parse(duration.Value, CultureInfo.InvariantCulture).TotalSeconds : 0;
}
