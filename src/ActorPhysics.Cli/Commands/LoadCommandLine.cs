using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Cli.Bench;
using ActorPhysics.Nodes;
using Spectre.Console;

namespace ActorPhysics.Cli.Commands;

/// <summary>The options that every benchmark of a running cluster has, and what becomes of its report.</summary>
internal sealed class LoadCommandLine
{
    private readonly Option<int> _clients = new("--clients") { Description = "The number of concurrent requests; with --rate, the maximum.", DefaultValueFactory = _ => 64 };
    private readonly Option<int> _connections = new("--connections") { Description = "The number of connections, each with its own session.", DefaultValueFactory = _ => 1 };
    private readonly DurationOption _seconds = new("--seconds") { Description = "How long to measure, after the warm-up.", DefaultValueFactory = _ => "5s", Minimum = TimeSpan.Zero };
    private readonly DurationOption _warmUp = new("--warmup", "--warm-up-seconds")
    {
        Description = "How long to run before measuring. A bare number is seconds.",
        DefaultValueFactory = _ => "1s",
        Minimum = TimeSpan.MinValue,
    };

    private readonly Option<double?> _rate = new("--rate")
    {
        Description = "Send this many requests per second (open loop). Latency counts from the scheduled time. Refused requests are not retried.",
    };

    private readonly Option<bool> _percentiles = new("--percentiles") { Description = "Print the whole distribution of latencies." };
    private readonly Option<bool> _json = new("--json") { Description = "Print one JSON line, with the distribution." };

    public ClusterAccess Access { get; } = new();

    /// <summary>Gives a command these options; it then runs what <paramref name="workload"/> makes of the command line.</summary>
    public void AddTo(Command command, Func<ParseResult, IBenchWorkload> workload)
    {
        foreach (Option option in new Option[] { _clients, _connections, _seconds, _warmUp, _rate, _percentiles, _json })
        {
            command.Options.Add(option);
        }

        _clients.Validators.Add(result => Require(result.GetValueOrDefault<int>() > 0, result.AddError, "--clients must be at least 1"));
        _rate.Validators.Add(result => Require(result.GetValueOrDefault<double?>() is null or > 0, result.AddError, "--rate must be greater than 0"));
        Access.AddTo(command);
        command.SetAction((parsed, cancellation) => RunAsync(parsed, workload(parsed), cancellation));
    }

    private static void Require(bool holds, Action<string> refuse, string rule)
    {
        if (!holds)
        {
            refuse(rule);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, IBenchWorkload workload, CancellationToken cancellation)
    {
        var plan = new LoadPlan(
            parsed.GetValue(_clients), parsed.GetValue(_connections), _warmUp.Of(parsed), _seconds.Of(parsed),
            parsed.GetValue(_rate));
        var run = new LoadRun(plan, workload);

        // Progress goes to the error stream, so that the report can be piped.
        LoadReport report = Console.IsErrorRedirected
            ? await run.RunAsync(Access.OptionsOf(parsed), progress: null, cancellation).ConfigureAwait(false)
            : await WithProgressAsync(run, parsed, cancellation).ConfigureAwait(false);
        if (parsed.GetValue(_json))
        {
            Console.WriteLine(JsonSerializer.Serialize(report, ReportJson.Default.LoadReport));
        }
        else
        {
            Print(report, parsed.GetValue(_percentiles));
        }

        return report.Wrong is not null ? ExitCodes.Failed : report.Operations > 0 ? ExitCodes.Done : ExitCodes.Unavailable;
    }

    private Task<LoadReport> WithProgressAsync(LoadRun run, ParseResult parsed, CancellationToken cancellation)
    {
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Console.Error) });
        return console.Progress().AutoClear(true).StartAsync(async context =>
        {
            ProgressTask bar = context.AddTask("warming up", maxValue: 1);
            return await run.RunAsync(Access.OptionsOf(parsed), now =>
            {
                bar.Value = now.Done;
                bar.Description = string.Create(CultureInfo.InvariantCulture, $"{now.PerSecond:N0}/s{(now.Refused + now.Errors > 0 ? $", {now.Refused} refused, {now.Errors} errors" : "")}");
            }, cancellation).ConfigureAwait(false);
        });
    }

    private static void Print(LoadReport report, bool percentiles)
    {
        string offered = report.Offered is { } rate ? $" of {rate:N0}/s offered" : "";
        Console.WriteLine($"{report.Workload}: {report.PerSecond:N0}/s{offered} with {report.Clients} clients on {report.Connections} connections");
        foreach (LatencyReport latency in report.PerOperation.Length > 1 ? report.PerOperation.Prepend(report.Latency) : [report.Latency])
        {
            Console.WriteLine($"latency ms ({latency.Operation}): mean {latency.MeanMs:N3}, p50 {latency.P50Ms:N3}, p90 {latency.P90Ms:N3}, p99 {latency.P99Ms:N3}, p99.9 {latency.P999Ms:N3}, p99.99 {latency.P9999Ms:N3}, max {latency.MaxMs:N3}");
        }

        Console.WriteLine($"{report.Operations:N0} operations in {report.Seconds:N2} s, {report.Refused} refused, {report.Unsent} never sent, {report.Errors} errors; longest pause {report.LongestPauseMs:N1} ms; this process took {report.LoaderCpuSeconds:N2} s of CPU time");
        if (report.FirstError is not null)
        {
            Console.WriteLine($"first error: {report.FirstError}");
        }

        if (report.Wrong is not null)
        {
            Console.WriteLine($"WRONG: {report.Wrong}");
        }

        if (percentiles)
        {
            Console.WriteLine($"{"ms",12} {"percentile",12} {"requests",12}");
            foreach (PercentilePoint point in report.Percentiles)
            {
                Console.WriteLine($"{point.Ms,12:N3} {point.Percentile,12:N6} {point.Count,12}");
            }
        }
    }
}
