using ActorPhysics.Actors.Causal;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Causal;

/// <summary>Checks what the replicas say against what their disks hold, and their final values against a replay of the events.</summary>
internal sealed class CausalJudge(CausalRun run)
{
    // In the order in which they were written, which is a causal order.
    private readonly OrderedDictionary<Dot, (CausalEvent Event, VersionVector Past)> _events = [];
    private TraceHash _hash;

    public List<Evidence> Evidence { get; } = [];

    public ulong Hash => _hash.Value;

    public int Messages { get; private set; }

    public int Events => _events.Count;

    public void Report(Symptom symptom, string detail) => Evidence.Add(new Evidence(symptom, "CausalSpace", detail, run.Events.Now.SinceBeginning));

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
        }
        else if (!site.Space.IsServedBy(site.Node))
        {
            Report(Symptom.RemovedReplicaActs, $"{site.Node} took an update while it was leaving");
        }
        else if (!past.Covers(site.Shown.Dots))
        {
            Report(Symptom.WrongRead, $"{written.Id} does not follow all that {site.Node} had shown");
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
        if (sync.Part is { IsLast: true })
        {
            run.Count("state-transfer");
        }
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

    public void Acknowledged(Dot id, int replicas)
    {
        if (run.Sites.Count(site => site.EverShown.Covers(id)) < replicas)
        {
            Report(Symptom.CommittedNotDurable, $"{id} was acknowledged before {replicas} disks had it");
        }
    }

    public void Recovered(CausalSite site, CausalStorage storage, CausalHistory history)
    {
        site.Recovered(storage.Member, history);
        Delivered(site, history.Seen);
        if (!history.Seen.Covers(site.Shown.Dots))
        {
            Report(Symptom.RecoveredWrong, $"{site.Node} has lost events that it had shown, and has not noticed");
        }
    }

    public void Certified(CausalSite site, StabilityCertificate certificate)
    {
        foreach (CausalSite member in site.Space.Members.Select(run.SiteOf).Where(member => member != site && !member.EverShown.Covers(certificate.Stable.Dots)))
        {
            Report(Symptom.OvertakenByTrim, $"{site.Node} counts events as stable that {member.Node} never had");
        }
    }

    public void HandedOver(CausalSite site)
    {
        Dot[] own = [.. site.Shown.Dots.Where(last => last.Origin == site.Process!.Replica.Origin)];
        if (!run.Sites.Any(other => site.Space.IsServedBy(other.Node) && other.EverShown.Covers(own)))
        {
            Report(Symptom.KeyLost, $"{site.Node} left with updates that no staying member had");
        }
    }

    /// <summary>The members have the same events; they must have the values that those give.</summary>
    public void Converged(CausalSite[] members)
    {
        var reference = new CrdtStore();
        foreach ((CausalEvent each, _) in _events.Values.Where(each => members[0].Process!.Replica.Durable.Covers(each.Event.Id)))
        {
            reference.Apply(each.Id, each.Delta.Span);
        }

        foreach (CausalSite member in members.Where(member => ValuesOf(member.Process!.Replica.History.Store) != ValuesOf(reference)))
        {
            Report(Symptom.StatesDiverged, $"{member.Node} has {ValuesOf(member.Process!.Replica.History.Store)}, and its events give {ValuesOf(reference)}");
        }
    }

    private static string ValuesOf(CrdtStore store) => store.Read(CrdtQuery.Scan(), out _).ToJson();
}
