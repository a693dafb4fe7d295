using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>Restores a backup of a run that is over, and judges what the new cluster holds by what the old one's clients saw.</summary>
internal static class RestoreTrial
{
    public static Judgement Judge(SpaceRun run, TakenBackup backup, SeededRandom random, Tally tally)
    {
        using var cluster = new RestoredCluster(run, backup, random.Fork());
        run.Trace?.Note($"== {backup} is restored onto {cluster.Nodes} nodes");
        AppendAttempt[] appends = [.. run.Parts.OfType<StreamWorkload>().SelectMany(streams => streams.Attempts)];
        var reader = new RestoreReader(run, appends.Select(append => append.Stream).Distinct(StringComparer.Ordinal));
        string? stall = cluster.Serve(reader.ReadAndWriteAsync);
        tally.Add("Restored");
        tally.Add("RestoredOntoOtherNodeCount", cluster.Nodes != run.Plan.Nodes ? 1 : 0);
        tally.Add("CrashAtFirstStart", cluster.HasCrashed ? 1 : 0);

        List<Evidence> evidence = [.. cluster.Evidence.Select(found => found with { Detail = $"after the restore of {backup}: {found.Detail}" })];
        IEnumerable<(string Invariant, string Detail)> faults = !reader.HasScanned ? reader.Faults
            : reader.Faults.Concat(new CutJudge(backup, reader.Values).Judge(run.History.Operations, run.Transactions?.Records ?? [], appends));
        TimeSpan now = cluster.Now.SinceBeginning;
        evidence.AddRange(faults.Select(fault => new Evidence(Symptom.RecoveredWrong, fault.Invariant, $"in {backup}, {fault.Detail}", now)));
        if (stall is not null)
        {
            string detail = $"after the restore of {backup}, {stall}. {reader.Trouble}".TrimEnd();
            evidence.Add(new Evidence(Symptom.Unanswered, InvariantNames.Liveness, detail, now));
        }

        return new Judgement(evidence);
    }
}
