using ActorPhysics.Checking.Diagnosis;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>One <see cref="Enrol"/>, by the order of the workload's steps.</summary>
internal sealed class Enrolment(int number, string id, string? email)
{
    public int Number => number;

    public string Id => id;

    public string? Email => email;

    /// <summary>The step at which it was acknowledged.</summary>
    public int DoneAt { get; set; } = int.MaxValue;

    public bool IsRefused { get; set; }
}

/// <summary>What the clients of a <see cref="MemberWorkload"/> have seen, and what must hold of it. It knows nothing of the runtime.</summary>
internal sealed class MemberJudge
{
    public List<Enrolment> Enrolments { get; } = [];

    /// <summary>For each member: the step at which the last erasure began that was acknowledged.</summary>
    public SortedDictionary<string, int> ErasedFrom { get; } = new(StringComparer.Ordinal);

    public SortedSet<string> MayBeErased { get; } = new(StringComparer.Ordinal);

    public List<(Symptom Symptom, string What)> Faults { get; } = [];

    // The rest is read in the end.
    public SortedDictionary<string, MemberState> Members { get; } = new(StringComparer.Ordinal);

    /// <summary>Without the marks of erasures.</summary>
    public SortedDictionary<string, int[]> Histories { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, PollsterState> Pollsters { get; } = new(StringComparer.Ordinal);

    /// <summary>For each pollster, the dead letters of its late replies. They are read before its state.</summary>
    public SortedDictionary<string, int> LateReplies { get; } = new(StringComparer.Ordinal);

    /// <summary>The enrolments that a follower of the events has seen, and those that the named consumer has seen for the first time.</summary>
    public List<(string Id, int Number)> Followed { get; } = [];

    public List<(string Id, int Number)> Consumed { get; } = [];

    public IEnumerable<Enrolment> Erased => Enrolments.Where(each => each.DoneAt < ErasedFrom.GetValueOrDefault(each.Id));

    /// <summary>Members that sign up never change, so a query must show each that was acknowledged before it began.</summary>
    public void JudgeQuery(int began, int team, decimal lowest, bool isDescending, List<(string Id, MemberState State)> found)
    {
        string query = $"the query for team {team} from {lowest}";
        decimal[] scores = [.. found.Select(each => each.State.Score)];
        if (found.Exists(each => each.State.Team != team || each.State.Score < lowest)
            || !scores.SequenceEqual(isDescending ? scores.OrderDescending() : scores.Order()))
        {
            Faults.Add((Symptom.WrongResult, $"{query} gave {string.Join(", ", found.Select(each => $"{each.State.Team}/{each.State.Score}"))}"));
        }

        foreach (Enrolment due in SignUpsFor(team, lowest).Where(each => each.DoneAt < began && found.Count(row => row.Id == each.Id) != 1))
        {
            Faults.Add((Symptom.WrongResult, $"{query} did not show {due.Id} once"));
        }
    }

    public IEnumerable<Enrolment> SignUpsFor(int team, decimal lowest) =>
        Enrolments.Where(each => each.Id.StartsWith('s') && Enrol.TeamOf(each.Number) == team && Enrol.ScoreOf(each.Number) >= lowest);

    public void JudgeMoment(IEnumerable<KeyValuePair<string, MemberState>> members)
    {
        foreach (IGrouping<string?, string> same in members.GroupBy(each => each.Value.Email, each => each.Key, StringComparer.Ordinal))
        {
            if (same.Key is not null && same.Count() > 1)
            {
                Faults.Add((Symptom.WrongResult, $"{string.Join(" and ", same)} have the unique value {same.Key}"));
            }
        }
    }

    /// <summary>What must still happen.</summary>
    public IEnumerable<string> Missing()
    {
        foreach ((string id, PollsterState state) in Pollsters)
        {
            if (LateReplies[id] < CountLateReplies(state))
            {
                yield return $"{id} has {LateReplies[id]} dead letters for {CountLateReplies(state)} late replies";
            }

            foreach ((int number, string peer) in state.Polls.SelectMany(poll => poll.Peers.Select(peer => (poll.Number, peer))))
            {
                if (!state.Answers.Exists(answer => answer.Number == number && answer.From == peer))
                {
                    yield return $"{id} has no answer of {peer} to question {number}";
                }
                else if (!Question.IsRefused(number) && !Pollsters[peer].Replied.Contains(number))
                {
                    yield return $"question {number} has not reached {peer}";
                }
            }
        }

        foreach ((string, int) happened in Histories.SelectMany(history => history.Value.Select(number => (history.Key, number))))
        {
            if (!Followed.Contains(happened) || !Consumed.Contains(happened))
            {
                yield return $"the event {happened} has not reached its readers";
            }
        }
    }

    public IEnumerable<(Symptom Symptom, string What)> AllFaults() => Faults.Concat(FaultsOfMembers()).Concat(FaultsOfPolls());

    private static int CountLateReplies(PollsterState state) =>
        state.Answers.Count(answer => answer.IsTimedOut && !Question.IsRefused(answer.Number));

    private IEnumerable<(Symptom, string)> FaultsOfMembers()
    {
        foreach ((string id, int[] history) in Histories)
        {
            List<int> changes = Members.GetValueOrDefault(id)?.Changes ?? [];
            if (changes.Distinct().Count() < changes.Count || Erased.Any(each => changes.Contains(each.Number)))
            {
                yield return (Symptom.ExecutedTwice, $"{id} has taken the requests {string.Join(", ", changes)}");
            }

            foreach (IEnumerable<int> read in (IEnumerable<int>[])[history, Kept(Followed), Kept(Consumed)])
            {
                if (!read.SequenceEqual(changes) && !Missing().Any())
                {
                    yield return (Symptom.WrongResult, $"{id} has made {string.Join(", ", changes)}, and a reader saw {string.Join(", ", read)}");
                }
            }

            IEnumerable<int> Kept(List<(string Id, int Number)> seen) =>
                seen.Where(each => each.Id == id && history.Contains(each.Number)).Select(each => each.Number);
        }

        foreach (Enrolment each in Histories.Count == 0 ? [] : Enrolments)
        {
            bool isStored = Members.GetValueOrDefault(each.Id)?.Changes.Contains(each.Number) == true;
            if (each.DoneAt < int.MaxValue && !isStored && !MayBeErased.Contains(each.Id))
            {
                yield return (Symptom.KeyLost, $"request {each.Number} was acknowledged, and is not in {each.Id}");
            }

            bool isNeverReleased = each.Id.StartsWith('s');
            if (each.IsRefused && (isStored || (isNeverReleased && !Members.Values.Any(member => member.Email == each.Email))))
            {
                yield return (Symptom.WrongResult, $"request {each.Number} for {each.Email} was refused without cause");
            }
        }
    }

    private IEnumerable<(Symptom, string)> FaultsOfPolls()
    {
        foreach ((string id, PollsterState state) in Pollsters)
        {
            if (state.Replied.Distinct().Count() < state.Replied.Count || LateReplies[id] > CountLateReplies(state)
                || state.Answers.DistinctBy(answer => (answer.Number, answer.From)).Count() < state.Answers.Count)
            {
                yield return (Symptom.ExecutedTwice, $"{id} has handled a question or an answer twice");
            }

            foreach (PollAnswer answer in state.Answers)
            {
                bool isRight = answer.IsTimedOut ? answer is { IsInDoubt: true, Reply: null }
                    : Question.IsRefused(answer.Number) ? answer is { IsInDoubt: false, Reply: null } && answer.Failure == $"not {answer.From}"
                    : answer.Failure is null && answer.Reply == $"{answer.From} {answer.Number}";
                if (!isRight)
                {
                    yield return (Symptom.WrongResult, $"{id} got {answer}");
                }
            }
        }
    }
}
