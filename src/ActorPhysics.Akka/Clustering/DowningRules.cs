using System.Collections.Immutable;
using ActorPhysics.Core.Time;
using Akka.Cluster;

namespace ActorPhysics.Akka.Clustering;

/// <summary>A member of the Akka cluster, as the local gossip shows it.</summary>
/// <param name="Id">Differs between the incarnations at one address.</param>
/// <param name="Status">Removed for a downed member that is known to have ended, as when its successor asks to join.</param>
/// <param name="Counts">Whether majorities count it.</param>
/// <param name="IsHeard">Nobody finds it unreachable, or it has seen the present gossip.</param>
/// <param name="Seniority">0 for the oldest member.</param>
internal sealed record DowningMember(string Id, MemberStatus Status, bool Counts, bool IsHeard, int Seniority)
{
    public bool IsLive => Status is not (MemberStatus.Down or MemberStatus.Exiting or MemberStatus.Removed);

    public bool IsJoining => Status is MemberStatus.Joining or MemberStatus.WeaklyUp;
}

/// <summary>What a member's resolver has to do.</summary>
internal abstract record Downing
{
    /// <summary>These members are cut off from this side, which has the majority.</summary>
    public sealed record Lost(ImmutableArray<string> Members) : Downing;

    /// <summary>This member's side has no majority.</summary>
    public sealed record Minority(ImmutableArray<string> Side) : Downing
    {
        /// <summary>Another member refuses this one until it restarts. Otherwise the others are only silent, and may be gone.</summary>
        public bool IsExpelled { get; init; }
    }

    /// <summary>This member is at a broken link. It leaves if its groups keep their quorums among <paramref name="Kept"/>, who all reach each other.</summary>
    public sealed record BrokenLink(ImmutableArray<string> Kept) : Downing;
}

/// <summary>
/// The decisions of one member's split-brain resolver. It reads no clock and sends nothing. A side consists of the members that hear of each other,
/// directly or through others. See docs/design/akka-cluster.md.
/// </summary>
internal sealed class DowningRules(string self, TimeSpan stableAfter)
{
    private readonly Dictionary<string, MonotonicTime> _missingSince = new(StringComparer.Ordinal);
    private readonly HashSet<string> _quarantinedBy = new(StringComparer.Ordinal);
    private ImmutableArray<DowningMember> _members = [];
    private HashSet<(string One, string Other)> _broken = [];
    private MonotonicTime _brokenSince;

    /// <summary>The live members that the local gossip does not vouch for.</summary>
    public IReadOnlyCollection<string> Missing => _missingSince.Keys;

    /// <param name="members">In the order of their addresses.</param>
    /// <param name="suspicions">Who finds whom unreachable.</param>
    public void Observe(MonotonicTime now, ImmutableArray<DowningMember> members, IEnumerable<(string Observer, string Subject)> suspicions)
    {
        _members = members;
        _quarantinedBy.RemoveWhere(id => !IsLive(id));
        string[] missing = [.. members.Where(member => member is { IsLive: true, IsHeard: false } && member.Id != self).Select(member => member.Id)];
        Array.ForEach([.. _missingSince.Keys.Except(missing, StringComparer.Ordinal)], id => _missingSince.Remove(id));
        Array.ForEach(missing, id => _missingSince.TryAdd(id, now));

        HashSet<(string, string)> broken = [.. suspicions.Where(each => IsLive(each.Observer) && IsLive(each.Subject))
            .Select(each => string.CompareOrdinal(each.Observer, each.Subject) < 0 ? each : (each.Subject, each.Observer))];
        if (!broken.SetEquals(_broken))
        {
            (_broken, _brokenSince) = (broken, now);
        }
    }

    /// <summary>Takes another member's word that a member was on this side at that time.</summary>
    public void Vouch(string member, MonotonicTime heard)
    {
        if (_missingSince.TryGetValue(member, out MonotonicTime since))
        {
            _missingSince[member] = MonotonicTime.Max(since, heard);
        }
    }

    /// <summary>That member will never talk to this one again, as when it has removed it from the cluster.</summary>
    public void OnQuarantinedBy(string member) => _quarantinedBy.Add(member);

    /// <summary>How long nothing was heard of a member; null unless it is a live member.</summary>
    public TimeSpan? SilenceOf(string member, MonotonicTime now) => IsLive(member) ? now.Since(_missingSince.GetValueOrDefault(member, now)) : null;

    /// <returns>Null if there is nothing to do now.</returns>
    public Downing? Decide(MonotonicTime now)
    {
        if (!IsLive(self))
        {
            return null;
        }

        // After a long pause the majority runs this member's singletons already, and waiting would mend nothing.
        if (_quarantinedBy.Count > 0 && !HasMajorityWithout([.. _quarantinedBy]))
        {
            return new Downing.Minority([self]) { IsExpelled = true };
        }

        // Each member has a clock of its own, so trouble elsewhere does not delay the end of a minority.
        string[] lost = SilentFor(stableAfter, now), doubtful = SilentFor(stableAfter / 4, now);
        if (lost.Length > 0)
        {
            if (!HasMajorityWithout(lost))
            {
                return new Downing.Minority([.. LiveWithout(lost).Select(member => member.Id)]) { IsExpelled = _quarantinedBy.Count > 0 };
            }

            return HasMajorityWithout(doubtful) ? new Downing.Lost([.. lost]) : null;
        }

        string[] leavers = doubtful.Length == 0 && now.Since(_brokenSince) >= stableAfter ? OneEndOfEachBrokenLink() : [];
        return leavers.Contains(self, StringComparer.Ordinal) && HasMajorityWithout(leavers)
            ? new Downing.BrokenLink([.. LiveWithout(leavers).Where(member => member.Status == MemberStatus.Up).Select(member => member.Id)])
            : null;
    }

    private bool IsLive(string id) => _members.Any(member => member.Id == id && member.IsLive);

    private IEnumerable<DowningMember> LiveWithout(string[] gone) =>
        _members.Where(member => member.IsLive && !gone.Contains(member.Id, StringComparer.Ordinal));

    private string[] SilentFor(TimeSpan time, MonotonicTime now) => [.. _members.Select(member => member.Id).Where(id => SilenceOf(id, now) >= time)];

    /// <summary>
    /// Counts as Akka's keep-majority does, which the other side may run: a tie goes to the lowest address, and a side must also win if the other has
    /// seen its joining members come up and ours leave. Beyond that, a downed member counts for the other side until it is removed, for it may not know.
    /// </summary>
    private bool HasMajorityWithout(string[] gone)
    {
        DowningMember[] counted = [.. _members.Where(member => member.Counts && member.Status is not (MemberStatus.Exiting or MemberStatus.Removed))];
        bool IsHere(DowningMember member) => member.IsLive && !gone.Contains(member.Id, StringComparer.Ordinal);
        bool Wins(DowningMember[] settled, IEnumerable<DowningMember> all) =>
            settled.Count(IsHere) - all.Count(member => !IsHere(member)) is var lead && (lead > 0 || (lead == 0 && settled.Length > 0 && IsHere(settled[0])));

        DowningMember[] members = [.. counted.Where(member => !member.IsJoining)];
        return Wins(members, members) && Wins([.. members.Where(member => member.Status != MemberStatus.Leaving)], counted);
    }

    /// <summary>All members find the same ones. Clients go first, then members that are not up, those at the most broken links, and the youngest.</summary>
    private string[] OneEndOfEachBrokenLink()
    {
        List<string> leavers = [];
        List<(string One, string Other)> links = [.. _broken];
        int LinksAt(DowningMember member) => links.Count(link => link.One == member.Id || link.Other == member.Id);
        while (links.Count > 0)
        {
            string next = _members.Where(member => LinksAt(member) > 0).MaxBy(member => (!member.Counts, member.Status != MemberStatus.Up, LinksAt(member), member.Seniority))!.Id;
            leavers.Add(next);
            links.RemoveAll(link => link.One == next || link.Other == next);
        }

        return [.. leavers];
    }
}
