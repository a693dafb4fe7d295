using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Causal.Values;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Causal;

/// <summary>Checks what the replicas say against what their disks hold, and their values against the specification of each type.</summary>
internal sealed class CausalJudge(CausalSite[] sites, Action<Symptom, string> report)
{
    public const string Invariant = "CausalSpace";

    // In the order in which they were written, which is a causal order.
    private readonly OrderedDictionary<Dot, (CausalEvent Event, VersionVector Past)> _events = [];
    private readonly CrdtJudge _values = new();
    private readonly VersionVector _stable = new();
    private TraceHash _hash;

    public ulong Hash => _hash.Value;

    public int Messages { get; private set; }

    public int Events => _events.Count;

    public void Report(Symptom symptom, string detail) => report(symptom, detail);

    public CausalSite SiteOf(NodeId node) => sites[node.Value - 1];

    public void Written(CausalSite site, CausalEvent written)
    {
        var past = new VersionVector(written.Id);
        foreach (Dot parent in written.Parents.Append(written.Id with { Sequence = written.Id.Sequence - 1 }).Where(_events.ContainsKey))
        {
            past.Add(_events[parent].Past.Dots);
            if (written.Time <= _events[parent].Event.Time)
            {
                Report(Symptom.NoLegalOrder, $"{written.Id} is not later than its parent {parent}");
            }
        }

        if (!_events.TryAdd(written.Id, (written, past)))
        {
            Report(Symptom.LogsDisagree, $"{site.Node} used the id {written.Id} again");
            return;
        }

        string? wrong = _values.Add(ModelUpdate.Of(written, past) with { StableSequence = _stable[written.Id.Origin] });
        if (!site.Space.IsServedBy(site.Node) && !site.Hosted!.Space.IsServedBy(site.Node))
        {
            Report(Symptom.RemovedReplicaActs, $"{site.Node} took an update while it was leaving");
        }
        else if (!past.Covers(site.Shown.Dots))
        {
            Report(Symptom.WrongRead, $"{written.Id} does not follow all that {site.Node} had shown");
        }
        else
        {
            ReportValue(wrong);
        }
    }

    public void Delivered(CausalSite site, VersionVector seen)
    {
        foreach (Dot last in seen.Dots.Where(last => !seen.Covers(_events[last].Past.Dots)))
        {
            Report(Symptom.WrongRead, $"{site.Node} has applied {last} without its ancestors");
        }
    }

    public void Sent(CausalSite site, SyncRequest sync, byte[] encoded)
    {
        Messages++;
        _hash.Add(encoded);
        Shown(site, [.. sync.Events.Select(sent => sent.Id), .. sync.Part?.Content.Seen ?? []]);
    }

    public void Shown(CausalSite site, Dot[] events)
    {
        if (events.Length > 0 && !site.ReadDisk().Covers(events))
        {
            Report(Symptom.AcknowledgedBeforeDurable, $"{site.Node} revealed an event that is not on its disk");
        }

        site.Shown.Add(events);
        site.EverShown.Add(events);
    }

    public void Answered(CrdtQuery query, CrdtValue value, Dot[] heads) => ReportValue(_values.CheckRead(query, value, heads));

    public void Answered(CrdtUpdate update, ReadOnlySpan<byte> result, Dot id) => ReportValue(_values.CheckReply(update, id, result));

    public void Acknowledged(Dot id, int replicas)
    {
        if (sites.Count(site => site.EverShown.Covers(id)) < replicas)
        {
            Report(Symptom.CommittedNotDurable, $"{id} was acknowledged before {replicas} disks had it");
        }
    }

    public void Recovered(CausalSite site, CausalDriver driver)
    {
        if (driver.Storage.Loss is { } loss && !site.IsHarmed)
        {
            Report(Symptom.RecoveredWrong, $"{site.Node} has all its storage, and says that {loss}");
        }

        CausalHistory history = driver.Replica.History;
        site.Recovered(driver);
        Delivered(site, history.Seen);
        if (!history.Seen.Covers(site.Shown.Dots))
        {
            Report(Symptom.RecoveredWrong, $"{site.Node} has lost events that it had shown, and has not noticed");
        }
    }

    public void Certified(CausalSite site, StabilityCertificate certificate)
    {
        _stable.Add(certificate.Stable.Dots);

        // The members may have changed in this turn, before or after the certificate.
        IEnumerable<CausalSite> members = site.Space.Members.Intersect(site.Hosted!.Space.Members).Select(SiteOf);
        foreach (CausalSite member in members.Where(member => member != site && !member.EverShown.Covers(certificate.Stable.Dots)))
        {
            Report(Symptom.OvertakenByTrim, $"{site.Node} counts events as stable that {member.Node} never had");
        }
    }

    public void HandedOver(CausalSite site)
    {
        Dot[] own = [.. site.Shown.Dots.Where(last => last.Origin == site.Replica!.Origin)];
        if (!sites.Any(other => site.Space.IsServedBy(other.Node) && other.EverShown.Covers(own)))
        {
            Report(Symptom.KeyLost, $"{site.Node} left with updates that no staying member had");
        }
    }

    /// <summary>The members have the same events; they must have the values that those give.</summary>
    public void Converged(CausalSite[] members)
    {
        CrdtValue[] values = [.. members.Select(member => member.Replica!.History.Store.Read(CrdtQuery.Scan(), out _))];
        Dot[] events = [.. members[0].Replica!.Durable.Dots];
        if (values.Select(value => _values.CheckRead(CrdtQuery.Scan(), value, events)).FirstOrDefault(wrong => wrong is not null) is { } wrong)
        {
            ReportValue(wrong);
        }
        else if (Array.FindIndex(values, value => value.ToJson() != values[0].ToJson()) is var other and >= 0)
        {
            // The specification allows several values where a delete met combined updates.
            Report(Symptom.StatesDiverged, $"{members[0].Node} has {values[0].ToJson()}, and {members[other].Node} has {values[other].ToJson()}");
        }
    }

    private void ReportValue(string? wrong)
    {
        if (wrong is not null)
        {
            Report(Symptom.WrongRead, wrong);
        }
    }
}
