using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Nodes;
using ActorPhysics.Simulation.Exploration;

namespace ActorPhysics.Cli.Commands;

/// <summary>Visits every state that the shipped line stepper can reach within a scope.</summary>
internal static class ExploreCommand
{
    private const int BoundReached = 2;
    private const string FigureEight = "figure-8";
    private const string JointChange = "joint-change";
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    public static Command Create()
    {
        var scope = new Option<string?>("--scope") { Description = "A named scope: figure-8 or joint-change. Other options change it." };
        scope.AcceptOnlyFromAmong(FigureEight, JointChange);
        Option<int?> replicas = Count("--replicas", "Voters of one majority group (3).");
        Option<int?> epochs = Count("--epochs", "The highest leader epoch (3).");
        Option<int?> commands = Count("--commands", "Client commands (2).");
        Option<int?> change = Count("--change", "Voters that a membership change replaces (0).");
        Option<int?> changes = Count("--changes", "With --change: how many times the change is requested (1).");
        Option<int?> crashes = Count("--crashes", "Crashes, each followed by a restart (1).");
        Option<int?> heartbeats = Count("--heartbeats", "Heartbeat timers that fire (0).");
        Option<int?> inFlight = Count("--in-flight", "The maximum number of messages in flight, each delivered once. Default: any message may be delivered any number of times.");
        Option<int?> duplicates = Count("--duplicates", "With --in-flight: duplicated messages (0).");
        Option<int?> drops = Count("--drops", "With --in-flight: lost messages, which do not count as in flight (0).");
        Option<int?> batch = Count("--batch-entries", "The maximum number of entries per append (256).");
        var refusals = new Option<bool>("--refusals") { Description = "Deliver rejections to candidates and deposed leaders." };
        var lag = new Option<bool>("--disk-lag") { Description = "Let a replica continue before its writes reach the disk." };
        var noSymmetry = new Option<bool>("--no-symmetry") { Description = "Turn off symmetry reduction over replica names." };
        Option<int?> memory = Count("--memory", "Memory for visited states, in GiB (4, or what the container allows).");
        var maximumStates = new Option<long?>("--max-states") { Description = "Stop after this many distinct states." };
        Option<int?> workers = Count("--workers", "Threads (all cores). Results do not depend on it.");
        var mutant = new Option<string?>("--mutant") { Description = "Explore a test build with this bug of tests/mutants instead." };
        Option<bool> json = JsonText.Option("Print JSON; progress goes to standard error.");
        var command = new Command(
            "explore",
            "Search all interleavings of the shipped line protocol within a scope. Exit code 0: exhausted and clean; 1: a violation, with a shortest trace; "
            + "2: a bound was reached. Example: actorphysics explore --replicas 3 --epochs 3 --commands 1")
        {
            scope, replicas, epochs, commands, change, changes, crashes, heartbeats, inFlight, duplicates, drops, batch, refusals, lag, noSymmetry, memory, maximumStates, workers, mutant, json,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            if (parsed.GetValue(mutant) is { } bug)
            {
                return await MutantCommands.ExploreAsync(bug, ArgumentsWithout(parsed, mutant), Console.Out, cancellation).ConfigureAwait(false);
            }

            ExplorationScope named = parsed.GetValue(scope) switch
            {
                FigureEight => ExplorationScope.FigureEight,
                JointChange => ExplorationScope.JointChange,
                _ => new ExplorationScope(),
            };
            bool bounded = parsed.GetValue(inFlight) is not null || parsed.GetValue(duplicates) is not null || parsed.GetValue(drops) is not null;
            ExplorationScope chosen = named with
            {
                Replicas = parsed.GetValue(replicas) ?? named.Replicas,
                Epochs = parsed.GetValue(epochs) ?? named.Epochs,
                Commands = parsed.GetValue(commands) ?? named.Commands,
                Replaced = parsed.GetValue(change) ?? named.Replaced,
                Changes = parsed.GetValue(changes) ?? named.Changes,
                Crashes = parsed.GetValue(crashes) ?? named.Crashes,
                Heartbeats = parsed.GetValue(heartbeats) ?? named.Heartbeats,
                Network = bounded ? NetworkModel.Bounded : named.Network,
                InFlight = parsed.GetValue(inFlight) ?? named.InFlight,
                Duplicates = parsed.GetValue(duplicates) ?? 0,
                Drops = parsed.GetValue(drops) ?? 0,
                BatchEntries = parsed.GetValue(batch) ?? named.BatchEntries,
                Refusals = parsed.GetValue(refusals),
                DiskLag = parsed.GetValue(lag),
                Symmetry = !parsed.GetValue(noSymmetry),
            };
            var limits = new ExplorationLimits();
            return Explore(chosen, parsed.GetValue(json), limits with
            {
                MemoryBytes = parsed.GetValue(memory) is { } gibibytes ? (long)gibibytes << 30 : Math.Min(limits.MemoryBytes, CheckMemory.AvailableBytes),
                MaximumStates = parsed.GetValue(maximumStates) ?? limits.MaximumStates,
                Workers = parsed.GetValue(workers) ?? limits.Workers,
            });
        });
        return command;
    }

    /// <summary>What was typed, but for one option and its value.</summary>
    private static IEnumerable<string> ArgumentsWithout(ParseResult parsed, Option option)
    {
        IReadOnlyList<Token> left = parsed.GetResult(option) is { IdentifierToken: { } name } given ? [name, .. given.Tokens] : [];
        return parsed.Tokens.Where(token => !left.Contains(token)).Select(token => token.Value);
    }

    private static int Explore(ExplorationScope scope, bool json, ExplorationLimits limits)
    {
        TextWriter text = json ? Console.Error : Console.Out;
        var explorer = new Explorer(scope, limits);
        text.WriteLine($"scope: {scope}");
        var clock = Stopwatch.StartNew();
        TimeSpan next = ReportInterval;
        ExplorationReport report = explorer.Run(progress =>
        {
            if (clock.Elapsed >= next)
            {
                next = clock.Elapsed + ReportInterval;
                text.WriteLine(Line(progress, clock.Elapsed));
            }
        });
        text.WriteLine(Line(report.Progress, clock.Elapsed));
        if (json)
        {
            JsonText.Print(new JsonObject
            {
                ["verdict"] = report.Verdict.ToString(),
                ["states"] = report.Progress.Distinct,
                ["depth"] = report.Progress.Depth,
                ["bound"] = report.Bound,
                ["violation"] = report.Violation?.Message,
            });
        }

        switch (report.Verdict)
        {
            case ExplorationVerdict.Exhausted:
                text.WriteLine(Text($"exhausted: {report.Progress.Distinct:N0} distinct states, all invariants hold"));
                return ExitCodes.Done;
            case ExplorationVerdict.Violated:
                text.WriteLine($"violated: {report.Violation!.Message}");
                text.WriteLine($"a shortest trace, {report.Trace.Length} steps:");
                text.Write(SequenceDiagram.Draw(report.Trace, scope.Replicas + scope.Replaced));
                return ExitCodes.Failed;
            default:
                text.WriteLine(Text($"bound reached: {report.Bound}; clean through depth {report.Progress.Depth - 1}, {report.Progress.Distinct:N0} distinct states"));
                return BoundReached;
        }
    }

    private static string Line(ExplorationProgress progress, TimeSpan elapsed)
    {
        double rate = progress.Distinct / Math.Max(elapsed.TotalSeconds, 1e-3);
        return Text(
            $"{elapsed.TotalSeconds,7:0.0} s  depth {progress.Depth}, frontier {progress.Frontier:N0}, distinct {progress.Distinct:N0} ({rate:N0}/s), duplicates hit {progress.Duplicates:N0}, replica states {progress.ReplicaStates:N0}, messages {progress.Messages:N0}, {progress.Bytes >> 20:N0} MiB");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static Option<int?> Count(string name, string description)
    {
        var option = new Option<int?>(name) { Description = description };
        option.Validators.Add(static (OptionResult result) =>
        {
            if (result.GetValueOrDefault<int?>() is < 0)
            {
                result.AddError($"{result.Option.Name} must not be negative");
            }
        });
        return option;
    }
}
