using System.Globalization;
using ActorPhysics.Benchmarks;
using ActorPhysics.Benchmarks.Causal;
using ActorPhysics.Benchmarks.Features;
using ActorPhysics.Benchmarks.Light;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Loggers;
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;

if (args is ["persistence", var contactPoints, var postgres, var roundSeconds])
{
    await PersistenceComparison.RunAsync(contactPoints, postgres, TimeSpan.FromSeconds(double.Parse(roundSeconds, CultureInfo.InvariantCulture)));
    return 0;
}

if (args is ["light", var number, var basePort, var folder])
{
    // A node of the bare replicator that compare/compare.sh measures beside the others.
    using var node = new LightNode(int.Parse(number, CultureInfo.InvariantCulture), int.Parse(basePort, CultureInfo.InvariantCulture), folder);
    node.Run();
    return 0;
}

if (args is ["ddata", var keys, var seconds, .. var tuning])
{
    var patience = TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture));
    await new CausalComparison(int.Parse(keys, CultureInfo.InvariantCulture), patience).RunAsync(string.Join('\n', tuning));
    return 0;
}

if (args is ["loops", var loopCounts, var hashCounts, var secondsPerRow])
{
    await LoopScaling.RunAsync(loopCounts, hashCounts, TimeSpan.FromSeconds(double.Parse(secondsPerRow, CultureInfo.InvariantCulture)));
    return 0;
}

if (args is ["entities", var storage and ("memory" or "disk"), var secondsPerTurn])
{
    await EntityComparison.CompareAsync(storage, TimeSpan.FromSeconds(double.Parse(secondsPerTurn, CultureInfo.InvariantCulture)));
    return 0;
}

if (args is ["entities", "features", var tool, .. var titles])
{
    await FeatureTable.PrintAsync(tool, titles);
    return 0;
}

if (args is ["entities", "fill", var entities])
{
    await EntityComparison.FillAsync(int.Parse(entities, CultureInfo.InvariantCulture));
    return 0;
}

if (args is ["entities", var cost and ("queries" or "calls" or "split" or "steps" or "job"), var size])
{
    int count = int.Parse(size, CultureInfo.InvariantCulture);
    await (cost switch
    {
        "queries" => EntityCosts.QueriesAsync(count),
        "calls" => EntityCosts.CallsAsync(count),
        "steps" => StepCost.CompareAsync(count),
        "job" => JobCost.MeasureAsync(count),
        _ => EntityCosts.SplitAsync(count),
    });
    return 0;
}

if (args is ["archive", var measure and ("cost" or "restore"), var amount])
{
    using var archive = new ArchiveBenchmark();
    int secondsOrEntities = int.Parse(amount, CultureInfo.InvariantCulture);
    await (measure == "cost" ? archive.CompareAsync(TimeSpan.FromSeconds(secondsOrEntities)) : archive.RestoreAsync(secondsOrEntities));
    return 0;
}

if (args is ["backlog", "calls", var calls, var provider and ("hangs" or "fails")])
{
    await BacklogBenchmark.OweCallsAsync(int.Parse(calls, CultureInfo.InvariantCulture), provider);
    return 0;
}

if (args is ["backlog", "messages", var messages])
{
    await BacklogBenchmark.WorkOffMessagesAsync(int.Parse(messages, CultureInfo.InvariantCulture));
    return 0;
}

if (args is ["churn", var elements])
{
    await SetChurn.RunAsync(int.Parse(elements, CultureInfo.InvariantCulture));
    return 0;
}

// dotnet run -c Release --project tests/ActorPhysics.Benchmarks -- --filter '*'
// Compares what was measured with baseline.json; --save writes it anew, --check ends with 1 when something got worse.
bool saves = args.Contains("--save");
bool checks = args.Contains("--check");
string[] passedOn = [.. args.Except(["--save", "--check"])];

// In this process: no project is generated and built for each benchmark, which on a small machine takes longer than measuring.
IConfig config = ManualConfig.Create(DefaultConfig.Instance)
    .AddJob(Job.ShortRun.WithToolchain(InProcessEmitToolchain.Instance))
    .AddDiagnoser(MemoryDiagnoser.Default)
    .WithArtifactsPath("artifacts")
    .WithOptions(ConfigOptions.JoinSummary);
IEnumerable<Summary> summaries = BenchmarkSwitcher.FromAssembly(typeof(Baseline).Assembly).Run(passedOn.Length == 0 ? ["--filter", "*"] : passedOn, config);
Baseline measured = Baseline.Of(summaries);
if (measured.Results.Count == 0)
{
    return 0;
}

int worse = Baseline.Load().CompareWith(measured, ConsoleLogger.Default);
if (saves)
{
    Baseline.Load().With(measured).Save();
}

return checks && worse > 0 ? 1 : 0;
