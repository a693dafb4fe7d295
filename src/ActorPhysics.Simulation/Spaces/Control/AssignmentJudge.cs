using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Monitors;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>Compares primary-backup groups with what the config group has really committed, after every event.</summary>
internal sealed class AssignmentJudge(SpaceRun run, ConfigBook book)
{
    private readonly List<(Observatory Group, Assignment Assignment)> _groups = [];

    // A config leader with a full disk commits unseen. What a primary has from it counts at once, and is compared when the book has got that far.
    private readonly List<(Observatory Group, Assignment Assignment)> _unconfirmed = [];
    private object? _decided;
    private LogIndex _configCommitted;

    /// <summary>Whether no set can still shrink by a request that is on its way to the config group.</summary>
    public bool AreSettled => _groups.TrueForAll(each => each.Group.Subjects.Any(subject =>
        subject.Actor?.Engine.Stepper is { IsSettledPrimary: true } primary && primary.Assignment == each.Assignment));

    public void Watch()
    {
        if (!ReferenceEquals(_decided, book.State.Assignments))
        {
            _decided = book.State.Assignments;
            _groups.Clear();
            foreach (Assignment assignment in book.State.Assignments.Values.SelectMany(ofGroup => ofGroup))
            {
                Observatory group = run.Find(assignment.Group)!.Observatory;
                _groups.Add((group, assignment));
            }

            _unconfirmed.RemoveAll(each => !book.State.Groups.ContainsKey(each.Assignment.Group) || TryConfirm(each.Group, each.Assignment));
        }

        bool isBookBehind = _groups.Count > 0 && IsBookBehind();
        foreach ((Observatory group, Assignment decided) in _groups)
        {
            Assignment newest = Newest(group, decided);
            if (isBookBehind && !group.Subjects.Any(subject => subject.Actor is { Role: LineRole.Leader } primary && newest.Names(primary.Replica, primary.Epoch)))
            {
                // The primary may have got an unseen assignment, used it and stepped down, all in one event.
                continue;
            }

            for (int i = 0; i < group.Subjects.Count; i++)
            {
                CheckDisk(group, newest, group.Subjects[i]);
            }
        }
    }

    /// <summary>A group whose set has not grown back to all voters; null if there is none.</summary>
    public string? Unfinished() => _groups
        .Where(each => !each.Assignment.InSync.SequenceEqual(each.Group.Book.NewestOnTrunk.Quorums.Members))
        .Concat(_unconfirmed)
        .Select(each => $"{each.Assignment.Group} stays at {each.Assignment}")
        .FirstOrDefault();

    private static void CheckDisk(Observatory group, Assignment assignment, Subject subject)
    {
        if (assignment.InSync.Contains(subject.Id) && !subject.IsRolledBack && !subject.Vouches(group.Trunk.End))
        {
            group.Report(Symptom.CommittedNotDurable, InvariantNames.CommitQuorumDurability, $"{group.Trunk.End} is committed, and {subject} lacks it under {assignment}");
        }

        if (subject.Id == assignment.Primary && !subject.IsRolledBack && (subject.DurablePromise?.Epoch ?? LeaderEpoch.None) < assignment.Epoch)
        {
            group.Report(Symptom.PromiseNotDurable, InvariantNames.ElectionSafety, $"{subject.Id} has not durably promised the epoch of {assignment}");
        }
    }

    private bool IsBookBehind()
    {
        Observatory config = run.Find(SpaceRun.ConfigGroup)!.Observatory;
        for (int i = 0; i < config.Subjects.Count; i++)
        {
            _configCommitted = LogIndex.Max(_configCommitted, config.Subjects[i].Actor?.Boundaries.Committed ?? LogIndex.Zero);
        }

        return _configCommitted > config.Trunk.End.Index;
    }

    /// <summary>Checks the assignments that the group's primaries go by, and returns the newest that anybody has had.</summary>
    private Assignment Newest(Observatory group, Assignment newest)
    {
        for (int i = 0; i < group.Subjects.Count; i++)
        {
            if (group.Subjects[i].Actor is not { Role: LineRole.Leader } primary)
            {
                continue;
            }

            if (primary.Engine.Stepper.Assignment is not { } own || !own.Names(primary.Replica, primary.Epoch))
            {
                group.Report(Symptom.UnprovenAuthority, InvariantNames.ElectionSafety, $"{primary.Replica} leads {primary.Epoch} without an assignment");
            }
            else if (own != newest && !TryConfirm(group, own) && !_unconfirmed.Contains((group, own)))
            {
                _unconfirmed.Add((group, own));
            }
        }

        foreach ((Observatory of, Assignment unseen) in _unconfirmed)
        {
            newest = of == group && unseen.Version > newest.Version ? unseen : newest;
        }

        return newest;
    }

    /// <returns>False if the book has not reached that version.</returns>
    private bool TryConfirm(Observatory group, Assignment used)
    {
        bool isDecided = used.Version <= book.State.AssignmentOf(used.Group, used.Incarnation).Version;
        if (isDecided && !book.Assignments.Contains(used))
        {
            group.Report(Symptom.UnprovenAuthority, InvariantNames.ElectionSafety, $"{used.Primary} goes by {used}, which the config group never decided");
        }

        return isDecided;
    }
}
