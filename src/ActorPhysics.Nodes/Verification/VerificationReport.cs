using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Verification;

/// <summary>Damage, or evidence that cannot all be true.</summary>
/// <param name="At">Null if no entry can be named. An epoch is 0 if no copy tells it.</param>
internal sealed record Contradiction(Coordinate? At, string Source, string Detail);

/// <summary>What was found for one incarnation of a group.</summary>
internal sealed class GroupVerdict(GroupId group)
{
    public GroupId Group { get; } = group;

    public int Logs { get; init; }

    public int Snapshots { get; init; }

    public long Entries { get; set; }

    /// <summary>What the verdict rests on, where the reader must know that.</summary>
    public string? Remark { get; init; }

    public long Consistent { get; set; }

    public long Contradicted { get; set; }

    /// <summary>The numbers of unverifiable certificates, by reason.</summary>
    public SortedDictionary<string, long> Unverifiable { get; } = new(StringComparer.Ordinal);

    /// <summary>The contradiction with the lowest index.</summary>
    public Contradiction? First { get; private set; }

    public void Note(Coordinate at, string source, string detail)
    {
        if (First?.At is not { } first || at.Index < first.Index)
        {
            First = new Contradiction(at, source, detail);
        }
    }
}

/// <summary>Checks copies of journals, snapshots and backups against each other, one group at a time. See docs/operations/verify.md.</summary>
internal sealed record VerificationReport(IReadOnlyList<GroupVerdict> Groups, IReadOnlyList<Contradiction> Contradictions)
{
    public static VerificationReport Of(StoredData data, GroupKeys? trusted = null)
    {
        ILookup<GroupId, StoredJournal> journals = data.Journals.ToLookup(journal => journal.Stream.Group);
        ILookup<GroupId, VerifiedState> states = data.States.ToLookup(state => state.At.Group);
        GroupVerdict[] groups =
        [
            .. journals.Select(group => group.Key).Union(states.Select(group => group.Key)).Order()
                .SelectMany(group => CausalSpaceRecord.IsCausal(group) ? [VerifyChecksums(group, [.. journals[group]], [.. states[group]])]
                    : BftCheck.TryRun(group, [.. journals[group]], [.. states[group]], trusted) is { } signed ? [signed]
                    : Verify(group, journals[group], [.. states[group]])),
        ];
        return new VerificationReport(groups, [.. groups.Select(group => group.First).OfType<Contradiction>(), .. data.Damage]);
    }

    /// <summary>A causal space has no log positions to compare.</summary>
    private static GroupVerdict VerifyChecksums(GroupId group, StoredJournal[] journals, VerifiedState[] states)
    {
        var verdict = new GroupVerdict(group) { Logs = journals.Length, Snapshots = states.Length };
        foreach ((string source, string? damage) in journals.Select(journal => (journal.Source, journal.Read(_ => { }))).Concat(states.Select(state => (state.Source, state.Damage))))
        {
            if (damage is not null)
            {
                verdict.Note(new Coordinate(group, default, default, default), source, damage);
            }
        }

        return verdict;
    }

    private static GroupVerdict[] Verify(GroupId group, IEnumerable<StoredJournal> journals, VerifiedState[] states)
    {
        List<LogSummary> logs = [];
        try
        {
            foreach (StoredJournal journal in journals)
            {
                logs.Add(new LogSummary(journal));
                logs[^1].Load();
            }

            // A copy that is too damaged to tell its incarnation goes with the first one.
            LogSummary[] live = [.. logs.Where(log => log.HasRecords || log.Damage is not null)];
            IEnumerable<GroupIncarnation> told = live.Select(log => log.Incarnation).Concat(states.Select(state => state.Incarnation));
            GroupIncarnation fallback = told.FirstOrDefault(incarnation => incarnation != default);
            GroupIncarnation Known(GroupIncarnation incarnation) => incarnation == default ? fallback : incarnation;
            return
            [
                .. told.Select(Known).Distinct().Select(incarnation => new GroupCheck(
                    group, [.. live.Where(log => Known(log.Incarnation) == incarnation)], [.. states.Where(state => Known(state.Incarnation) == incarnation)]).Run()),
            ];
        }
        finally
        {
            logs.ForEach(log => log.Dispose());
        }
    }
}
