using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Models;
using ActorPhysics.Cli.Mutants;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Workloads;

namespace ActorPhysics.Cli.Diagnose;

/// <summary>Judges a simulated run by the rules of <c>diagnose</c> alone. What the simulator's monitors saw is discarded.</summary>
internal static class SimulatedDiagnosis
{
    // In the order of FailureClass.
    private static readonly string[] OnePerClass =
    [
        "m5-heartbeat-commits-a-divergent-tail", "retry-applied-twice", "vote-forgotten", "effects-of-a-command-share-a-key", "follower-reads-as-strong",
        "sessions-lost-in-snapshot", "cliff-not-seen", "joint-is-skipped", "election-never-retried",
    ];

    public static MutantPlan Narrow(MutantPlan plan)
    {
        if (plan.Notes is not null || plan.Remembers)
        {
            throw new ArgumentException("--diagnose cannot be combined with --notes or --remember");
        }

        return plan.IsComplete ? plan with { Only = OnePerClass } : plan;
    }

    public static SimulationResult Run(SimulationPlan plan)
    {
        ClusterDiagnosis cluster = ClusterDiagnosis.Empty;
        Finding? found = null;
        var view = new OperatorView((now, answers, isHealed) =>
        {
            // Injected faults may rightly stop progress, so until they end only what a single survey proves counts.
            cluster = (isHealed ? cluster : ClusterDiagnosis.Empty).With(new Survey(now, now, answers));
            found ??= cluster.Findings.FirstOrDefault(finding => finding.Class is not null);
            return found is not null;
        });
        SimulationResult run = SimulationRun.Watch(plan, AppendWorkload.Instance, view);
        CheckModel model = CheckModels.Find(AppendWorkload.Instance.Name)!;
        CheckReport report = model.Check(AppendWorkload.HistoryOf(run.History), new CheckOptions { Level = model.Levels[0] });
        found ??= HistoryRules.OfClient(report)
            ?? HistoryRules.OfReceiver(
                view.Receipts.Select((each, index) =>
                    new SeenReceipt(index + 1, each.Key, each.Token, each.Body, each.WasExecuted))).FirstOrDefault();
        return new SimulationResult
        {
            Plan = plan,
            TraceHash = run.TraceHash,
            Diagnosis = found?.Diagnosis is { Root: var root } ? Diagnosis.Of([root with { After = run.SimulatedTime }]) : null,
            Undecided = report.Fault?.ToString() ?? report.Undecided,
            SimulatedTime = run.SimulatedTime,
            Counts = run.Counts,
            Marks = run.Marks,
            History = run.History,
        };
    }
}
