using System.Diagnostics;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Histories;
using ActorPhysics.Checking.Models;

namespace ActorPhysics.Cli;

/// <summary>Checks one history file. The verdict is undecided if memory runs out, or if the file has nothing to check.</summary>
internal sealed class HistoryCheck(CheckModel model, CheckOptions options, bool independent)
{
    /// <summary>The number of operations in the file; 0 if it was not read to its end.</summary>
    public int Operations { get; private set; }

    public CheckReport Run(string path, CheckMemory memory, TimeSpan timeout)
    {
        try
        {
            return ReadAndCheck(path, memory, timeout);
        }
        catch (Exception failure) when (failure is OutOfMemoryException or AggregateException { InnerException: OutOfMemoryException })
        {
            return Undecided($"the history needs more than {memory.TotalBytes >> 20} MiB of memory; raise --memory or the container's limit");
        }
    }

    private CheckReport ReadAndCheck(string path, CheckMemory memory, TimeSpan timeout)
    {
        if (HistoryFile.Read(path, memory, out IReadOnlyList<Operation> operations) is { } fault)
        {
            return CheckReport.Unreadable(fault);
        }

        return Check(operations, memory, timeout);
    }

    public CheckReport Check(IReadOnlyList<Operation> operations, CheckMemory memory, TimeSpan timeout)
    {
        Operations = operations.Count;
        long started = Stopwatch.GetTimestamp();
        CheckOptions bounded = options with { Budget = memory.SearchBudget(), IsCancelled = () => Stopwatch.GetElapsedTime(started) > timeout };
        CheckReport report = independent ? IndependentKeys.Check(() => CheckModels.Find(model.Name)!, operations, bounded) : model.Check(operations, bounded);
        return report.Verdict == Verdict.Holds && WhyNothingWasChecked(operations) is { } reason ? Undecided($"nothing was checked: {reason}") : report;
    }

    private string? WhyNothingWasChecked(IReadOnlyList<Operation> operations) =>
        operations.Count == 0 ? "the history has no client operations"
        : !operations.Any(HasResult) ? "no operation completed with the type ok"
        : LacksValues(operations) ? "no event has the field \"value\""
        : null;

    private bool HasResult(Operation operation) => operation.Outcome == OperationOutcome.Ok
        || (operation is { Outcome: OperationOutcome.Failed, Function: "cas" } && options.FailedCompareAndSet == FailedCompareAndSet.Compared);

    private static bool LacksValues(IReadOnlyList<Operation> operations) =>
        operations.All(operation => operation.Argument.IsNil && operation.Result.IsNil)
        && operations.Any(operation => operation.Function is not ("read" or "get" or "delete"));

    private CheckReport Undecided(string reason) => new()
    {
        Verdict = Verdict.Undecided,
        Levels = [.. model.Levels.Where(level => level == (options.Level ?? level)).Select(level => new LevelVerdict(level, Verdict.Undecided))],
        Undecided = reason,
    };
}
