using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Something that is wrong, in sentences for an operator.</summary>
/// <param name="Group"><c>default</c> if it concerns a node, the cluster or a history.</param>
internal sealed record Finding(string Title, GroupId Group, string Evidence, string Advice)
{
    private const string Preserve = "Stop writes to the group, copy the data of all its replicas, and run 'actorphysics verify' on the copies.";

    public string Evidence { get; } = Evidence.EndsWith('.') || Evidence.Contains('\n', StringComparison.Ordinal) ? Evidence : Evidence + ".";

    /// <summary>Null for everyday trouble.</summary>
    public Diagnosis? Diagnosis { get; private init; }

    public FailureClass? Class => Diagnosis?.Class;

    public string? GroupName { get; init; }

    public static Finding Of(Symptom symptom, GroupId group, string detail) => Of(Diagnosis.Of([new Evidence(symptom, "", detail, default)])!, group);

    public static Finding Of(Diagnosis diagnosis, GroupId group)
    {
        (string title, string advice) = diagnosis.Class switch
        {
            FailureClass.PhantomCommit => ("Phantom commit", $"Something counted as committed that the trunk does not hold. {Preserve}"),
            FailureClass.ResurrectedHistory => ("Resurrected history", $"Something finished or discarded took effect again. Check whether clients retry outside their session. If not: {Preserve}"),
            FailureClass.SplitBrain => ("Split brain", $"Look for two processes with one node id, and for a disk that was cloned or rolled back. {Preserve}"),
            FailureClass.ZombieSideEffect => ("Zombie side effect", "Undo the effect by hand. Make the receiver check Idempotency-Key and Fencing-Token in the transaction that acts, as FencedReceiver does."),
            FailureClass.ReadAnomaly => ("Read anomaly", "Check the level that the client reads at: a weaker one permits old values. With lease reads, check the clocks against protocol.lease.max-clock-drift."),
            FailureClass.DataLossOnRecovery when diagnosis.Root.Symptom == Symptom.StatesDiverged => ("Data loss on recovery",
                "Look for a Restore that loses state, or an Apply that is not deterministic. Once that is fixed, replace the replicas that differ with 'actorphysics members'. See docs/operations/diagnosis.md."),
            FailureClass.DataLossOnRecovery => ("Data loss on recovery", $"Check that the disks honour fsync, and that no node was started from an old copy. {Preserve}"),
            FailureClass.TrimCliff => ("Trim cliff", "Look for snapshot errors in the logs of both nodes. Move the leadership with 'actorphysics transfer', or replace the member with 'actorphysics members'."),
            FailureClass.ReconfigurationSplitBrain => ("Reconfiguration split brain", $"Change no members now. After a forced recovery, stop the members that it left out. {Preserve}"),
            _ => ("No progress", "Check the network between the members, their CPU load, and protocol.election-timeout against their pauses. Then restart them one at a time."),
        };
        return new Finding(title, group, string.Join("; ", diagnosis.Evidence.DistinctBy(each => each.Symptom).Select(each => each.Detail)), advice) { Diagnosis = diagnosis };
    }

    /// <summary>One survey proves it.</summary>
    public Suspicion AtOnce() => new(this, Evidence, Windows: 0, Progress: null);

    /// <inheritdoc cref="Suspicion"/>
    public Suspicion IfLasting(object? subject = null, object? progress = null, int windows = 1) => new(this, subject, windows, progress);
}

/// <summary>A finding that counts only when successive surveys have shown it for a number of windows, with the same subject and without progress.</summary>
internal sealed record Suspicion(Finding Finding, object? Subject, int Windows, object? Progress)
{
    public object Key => (Finding.Title, Finding.Group, Subject, Progress);
}
