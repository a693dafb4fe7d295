using System.CommandLine;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Histories;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Checking.Models;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Judges a recorded history, of this or of another system.</summary>
internal static class CheckCommand
{
    public const string Name = "check";

    /// <summary>
    /// The exit code of a wrong command line. Where this command has answers of its own its codes are its own too, 0 and 1 being as everywhere; so this one
    /// gives way to a number that is used for it elsewhere (BSD's sysexits).
    /// </summary>
    public const int Misused = 64;

    private const int Undecided = 2;
    private const int Unreadable = 3;

    private static readonly (string Name, RegisterAssumptions Assumption)[] Assumptions =
    [
        ("writes-follow-reads", RegisterAssumptions.WritesFollowReads),
        ("sequential-keys", RegisterAssumptions.SequentialKeys),
        ("linearizable-keys", RegisterAssumptions.LinearizableKeys),
    ];

    public static Command Create()
    {
        var file = new Argument<string>("file") { Description = "The history: JSON Lines or EDN with Jepsen's fields, or a .txt file of r and w lines; - reads standard input." };
        var model = new Option<string>("--model") { Description = $"The data model: {string.Join(", ", CheckModels.Names)}.", Required = true };
        model.AcceptOnlyFromAmong([.. CheckModels.Names]);
        var level = new Option<string?>("--level") { Description = "The consistency or isolation level to check. Default: find the strongest that holds." };
        var failed = new Option<string>("--cas-fail")
        {
            Description = "What a failed compare-and-set means: noop (nothing happened) or compare (the value differed).",
            DefaultValueFactory = _ => "noop",
        };
        failed.AcceptOnlyFromAmong("compare", "noop");
        var assume = new Option<string[]>("--assume")
        {
            Description = $"Assumptions about registers in transactions: {string.Join(", ", Assumptions.Select(row => row.Name))}. Default: only that registers start as nil. Repeatable.",
        };
        assume.AcceptOnlyFromAmong([.. Assumptions.Select(row => row.Name)]);
        var independent = new Option<bool>("--independent") { Description = "Each value is a [key value] pair, as in Jepsen's independent tests; check each key separately." };
        var json = new Option<bool>("--json") { Description = "Print the verdict and the witness as JSON." };
        var memory = new Option<int?>("--memory") { Description = "Memory for the history and the search, in MiB. Default: what the container allows, with at most 2048 for the search." };
        var timeout = new DurationOption("--timeout") { Description = "Timeout of the search; 0 means none. A bare number is seconds.", DefaultValueFactory = _ => "0", Minimum = TimeSpan.MinValue };
        var command = new Command(
            Name,
            "Check a recorded history for consistency. Example: actorphysics check --model register history.jsonl. Exit codes: 0 holds, 1 violated, 2 undecided, 3 unreadable, 64 wrong command line")
        {
            file, model, level, failed, assume, independent, json, memory, timeout,
        };
        command.SetAction(parsed =>
        {
            CheckModel judge = CheckModels.Find(parsed.GetValue(model)!)!;
            if (parsed.GetValue(level) is { } asked && !judge.Levels.Contains(asked))
            {
                throw new ArgumentException($"the model {judge.Name} knows the levels {string.Join(", ", judge.Levels)}, but not '{asked}'");
            }

            var options = new CheckOptions
            {
                Level = parsed.GetValue(level),
                FailedCompareAndSet = parsed.GetValue(failed) == "noop" ? FailedCompareAndSet.NoOperation : FailedCompareAndSet.Compared,
                Assumptions = Assumptions.Where(row => parsed.GetValue(assume)?.Contains(row.Name) is true).Aggregate(RegisterAssumptions.None, (all, row) => all | row.Assumption),
                Parts = (count, part) => Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, part),
                PartsAtOnce = Environment.ProcessorCount,
            };
            var check = new HistoryCheck(judge, options, parsed.GetValue(independent));
            TimeSpan limit = timeout.Of(parsed) is { Ticks: > 0 } duration ? duration : TimeSpan.MaxValue;
            CheckReport report = check.Run(parsed.GetValue(file)!, new CheckMemory(parsed.GetValue(memory)), limit);
            if (report.Fault is { } unknown)
            {
                return Refuse(unknown);
            }

            Console.Out.Write(parsed.GetValue(json) ? CheckReportText.Json(judge.Name, check.Operations, report) : CheckReportText.Plain(check.Operations, report));
            return report.Verdict switch
            {
                Verdict.Holds => ExitCodes.Done,
                Verdict.Violated => ExitCodes.Failed,
                _ => Undecided,
            };
        });
        return command;
    }

    private static int Refuse(HistoryFault fault)
    {
        Console.Error.WriteLine($"error: {fault}");
        return Unreadable;
    }
}
