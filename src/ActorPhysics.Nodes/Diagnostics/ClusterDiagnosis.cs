using System.Collections.Immutable;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>One round of status requests, timed by any monotonic clock.</summary>
/// <param name="Answers">Of the nodes that answered.</param>
internal sealed record Survey(TimeSpan Started, TimeSpan Ended, IReadOnlyCollection<NodeStatus> Answers)
{
    /// <summary>Groups that are known to exist, even if none of these nodes hosts them.</summary>
    public IReadOnlyCollection<GroupId> ExpectedGroups { get; init; } = [];
}

/// <summary>What a series of surveys shows. It is a pure function of them: <see cref="With"/> reads no clock and asks nobody.</summary>
internal sealed record ClusterDiagnosis
{
    private const int ElectionsPerWindow = 8;
    private const int MaxWindowsWatched = 4;
    private static readonly TimeSpan MinWindow = TimeSpan.FromSeconds(5);

    public static ClusterDiagnosis Empty { get; } = new();

    /// <summary>A certificate with less time left is reported.</summary>
    public TimeSpan CertificateWarning { get; init; } = TimeSpan.FromDays(14);

    /// <summary>Broken safety comes first.</summary>
    public ImmutableArray<Finding> Findings { get; private init; } = [];

    public ImmutableArray<string> Checked { get; private init; } = [];

    /// <summary>False while more surveys are needed to confirm or dismiss a suspicion.</summary>
    public bool IsConclusive { get; private init; }

    private Dictionary<object, TimeSpan> SuspectedSince { get; init; } = [];

    private (TimeSpan From, TimeSpan To)? Watched { get; init; }

    public ClusterDiagnosis With(Survey survey)
    {
        TimeSpan now = survey.Started;
        TimeSpan window = survey.Answers.Select(status => (status.Evidence?.ElectionTimeout ?? default) * ElectionsPerWindow).Append(MinWindow).Max();
        GroupView[] groups = GroupView.AllOf(survey.Answers);
        Dictionary<GroupId, GroupView> byId = groups.ToDictionary(group => group.Id);
        Suspicion[] suspicions =
        [
            .. groups.SelectMany(group => BftRules.AppliesTo(group) ? BftRules.Check(group) : SafetyRules.Check(group))
                .Concat(NodeDiagnoses.Check(survey, CertificateWarning)).Concat(CausalRules.Check(survey))
                .Concat(groups.SelectMany(group => new ProgressRules(group, survey, byId).Check())).DistinctBy(each => each.Key),
        ];

        // After a gap nobody knows whether the trouble lasted or came again.
        bool continues = Watched is { } before && now - before.To <= window;
        TimeSpan from = continues ? Watched!.Value.From : now;
        Dictionary<object, TimeSpan> since = suspicions.ToDictionary(each => each.Key, each => continues ? SuspectedSince.GetValueOrDefault(each.Key, now) : now);
        ILookup<bool, Suspicion> confirmed = suspicions.ToLookup(each => now - since[each.Key] >= window * each.Windows);
        return this with
        {
            Findings =
            [
                .. confirmed[true].Select(each => each.Finding with { GroupName = each.Finding.GroupName ?? byId.GetValueOrDefault(each.Finding.Group)?.Name })
                    .OrderBy(finding => finding.Class is null or FailureClass.NoProgress or FailureClass.TrimCliff),
            ],
            Checked = [.. Summarize(survey, groups)],

            // Under load there is always new work in flight, which is no reason to wait.
            IsConclusive = now - from >= window * MaxWindowsWatched || confirmed[false].All(each => each.Progress is not null && since[each.Key] > from),
            SuspectedSince = since,
            Watched = (from, survey.Ended),
        };
    }

    private static IEnumerable<string> Summarize(Survey survey, GroupView[] groups)
    {
        int detailed = survey.Answers.Count(status => status.Evidence is not null);
        yield return $"{survey.Answers.Count} node(s): that they answer, their versions and quotas.";
        yield return $"{detailed} node(s): disk space, disk speed and links; {survey.Answers.Count(status => status.Evidence?.Certificate is not null)} with TLS: certificate expiry.";
        yield return $"{groups.Length} group(s): leader and quorum, progress of commits and followers, the trim cliff, membership changes, handoffs and transactions.";
        yield return $"{groups.Count(group => group.Replicas.Count(replica => replica.Group.Evidence is not null) > 1)} group(s): that the replicas agree on leaders, committed entries and configurations.";
        yield return $"{groups.Count(group => StateDifference.CommonDigests(group).Any())} of {groups.Length} group(s): state digests at one index, which needs a comparable state, one build and a recent digest.";
        if (groups.Count(BftRules.AppliesTo) is > 0 and var byzantine)
        {
            yield return $"{byzantine} Byzantine group(s): conflicting signed votes, equal keys and certified checkpoints.";
        }

        if (survey.Answers.SelectMany(status => status.Evidence?.Causal ?? []).DistinctBy(space => space.Group).Count() is > 0 and var causal)
        {
            yield return $"{causal} causal space(s): that the replicas serve and stability advances.";
        }
    }
}
