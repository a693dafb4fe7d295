using ActorPhysics.Cli.Diagnose;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

public sealed class DiagnoseCommandTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData(null, "write", "ok", "1")]
    [InlineData("Read anomaly", "write", "ok", "null")]
    [InlineData("Phantom commit", "add", "fail", "[1]")]
    [InlineData("Resurrected history", "add", "ok", "[1, 1]")]
    [InlineData("Data loss on recovery", "add", "ok", "[]")]
    public void A_write_and_the_read_after_it_show(string? title, string write, string outcome, string read)
    {
        File.WriteAllText(_file, $$"""
            {"process": 0, "type": "invoke", "f": "{{write}}", "value": 1}
            {"process": 0, "type": "{{outcome}}", "f": "{{write}}", "value": 1}
            {"process": 1, "type": "invoke", "f": "read", "value": null}
            {"process": 1, "type": "ok", "f": "read", "value": {{read}} }
            """);
        Assert.Equal(title, HistoryFiles.OfClient(_file, modelName: null, level: null).Findings.SingleOrDefault()?.Title);
    }

    [Theory]
    [InlineData(0, "Nothing found", """{"key": "a", "token": "1.0.4", "body": "x", "executed": false}""")]
    [InlineData(1, "executed twice", """{"key": "a"}""")]
    [InlineData(1, "different bodies", """{"key": "a", "body": "y", "executed": false}""")]
    [InlineData(1, "under the token 1.0.4", """{"key": "b", "token": "1.0.4"}""")]
    [InlineData(2, "line 2", """{"key": "b", "token": 4}""")]
    public async Task A_receivers_second_request_shows(int exitCode, string expected, string second)
    {
        await File.WriteAllLinesAsync(_file, ["""{"key": "a", "token": "1.0.5", "body": "x"}""", second]);
        CliResult result = await Cli.RunAsync(Cli.Patience, "diagnose", "--receiver", _file);

        Assert.Equal(exitCode, result.ExitCode);
        Assert.Contains(expected, result.Output + result.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_history_is_no_clean_result()
    {
        Assert.Throws<FormatException>(() => HistoryFiles.OfClient(_file, modelName: null, level: null));
        Assert.Throws<FormatException>(() => HistoryFiles.OfReceiver(_file));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public void Simulated_faults_raise_no_failure_class() => Assert.All(
        Enumerable.Range(1, 10).Select(seed => SimulatedDiagnosis.Run(Swarm.Draw((ulong)seed))), run => Assert.True(run.IsClean, $"{run.Diagnosis} {run.Undecided}"));
}
