using System.Text;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Causal;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Causal.Values;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Causal;

/// <summary>Shows the <see cref="CausalJudge"/> what the replicas of a cluster's one causal space send, answer and apply.</summary>
internal sealed class CausalWatcher : IReplicaWatcher
{
    private readonly SeededRandom _random;
    private readonly Action<string> _count;
    private ulong _copies;

    public CausalWatcher(SimulatedCluster cluster, SeededRandom random, Action<Symptom, string> report, Action<string> count)
    {
        (_random, _count) = (random, count);
        Bounds = new CausalOptions
        {
            BatchBytes = random.Pick([100, 500, 10_000]),
            MinLogBytes = random.Pick([0, 500]),
            MaxLogBytes = random.Pick([1500, 1_000_000, 1_000_000]),
            CheckpointBytes = random.Pick([300, 3000]),
        };
        Sites = [.. cluster.Nodes.Select(node => new CausalSite(node))];
        Judge = new CausalJudge(Sites, report);
        CrdtWorkload.AddTypeTo(cluster.Run.Machines.Crdts);
    }

    public CausalOptions Bounds { get; }

    public CausalSite[] Sites { get; }

    public CausalJudge Judge { get; }

    /// <summary>Whether nobody is leaving, and all members run and have the same events on their disks.</summary>
    public bool AreEqual(CausalSpaceRecord space) => space.Leaving.IsEmpty && MembersOf(space) is var members && members.All(member =>
        member.Replica is { } replica && replica.Space.Version == space.Version && replica.Durable.Count == replica.History.Seen.Count
        && replica.Durable.Dots.SequenceEqual(members[0].Replica!.Durable.Dots));

    public CausalSite[] MembersOf(CausalSpaceRecord space) => [.. space.Members.Select(Judge.SiteOf)];

    public string Describe(CausalSpaceRecord space) => string.Join("; ", MembersOf(space).Select(member => member.Replica is { } replica
        ? $"{member.Node} has {replica.Durable.Count} events, {replica.Stability?.Stable.Count} stable{(space.IsServedBy(member.Node) ? "" : ", and is leaving")}"
        : $"{member.Node} does not run: {member.Hosted?.StoppedBecause}"));

    public bool Watches(GroupId group) => CausalSpaceRecord.IsCausal(group);

    public NodePorts Adjust(SimulatedNode node, NodePorts ports) => ports with { CausalBounds = Bounds };

    public void Opened(SimulatedNode node, AttachedReplica replica) => Sites[node.Index].Hosted = (HostedCausalReplica)replica;

    public void Failed(SimulatedNode node, Exception fault)
    {
        // Without a peer to repair it, a damaged replica waits for its operator.
        if (fault is not SimulatedStorageException && !(fault is InvalidDataException && Sites[node.Index] is { IsHarmed: true, Hosted.Space.Members.Length: 1 }))
        {
            Judge.Report(fault is InvalidDataException ? Symptom.RecoveredWrong : Symptom.InvariantThrown, $"{node.Node}: {fault}");
        }
    }

    public bool Sends(SimulatedNode node, NodeId to, in ClientRequest request)
    {
        if (CausalRequest.Parser.ParseFrom(request.Operation).Sync is not { } message)
        {
            return true;
        }

        SyncRequest sync = CausalCodec.FromMessage(message);
        Judge.Sent(SiteOf(node), sync, request.Operation.ToArray());
        if (sync.Part is { IsLast: true })
        {
            _count("state-transfer");
        }

        if (_random.OneIn(20))
        {
            // A copy, for whose answer nobody waits.
            (NodeProcess sender, byte[] copy) = (node.Process!, ProcessNetwork.Encode(request with { RequestId = new RequestId(ulong.MaxValue - ++_copies) }));
            node.Cluster.Post(node, node.Cluster[to], peer => peer.Network.AcceptFromPeer(sender, copy));
        }

        return true;
    }

    public Action<ClientReply>? Receives(SimulatedNode node, NodeId from, in ClientRequest request)
    {
        CausalSite site = SiteOf(node);
        if (site.Replica is null || request.Kind != RequestKind.Causal)
        {
            return null;
        }

        bool isMember = site.Hosted!.Space.Members.Contains(from);
        return CausalRequest.Parser.ParseFrom(request.Operation) switch
        {
            { Sync: not null } => reply => AnsweredSync(site, from, isMember, reply.Read()),
            { Call: { } call } => reply => AnsweredCall(site, call, reply.Read()),
            _ => null,
        };
    }

    public void TurnEnded(SimulatedNode node)
    {
        CausalSite site = SiteOf(node);
        if (site is not { Hosted: { } hosted, Driver.Replica: { History: var history } replica })
        {
            return;
        }

        if (history.Seen.Count != site.Progress.Seen)
        {
            history.Log.Read([new Dot(replica.Origin, site.Progress.Written + 1)], history.Seen, int.MaxValue).ForEach(written => Judge.Written(site, written));
            Judge.Delivered(site, history.Seen);
        }

        if (replica.Stability is { } certificate && certificate.Stable.Count != site.Progress.Stable)
        {
            Judge.Certified(site, certificate);
        }

        (site.Space, site.Progress) = (hosted.Space, (history.Seen.Count, history.Seen[replica.Origin], replica.Stability?.Stable.Count));
        if (site.Replica is { HasHandedOver: true })
        {
            Judge.HandedOver(site);
        }
    }

    /// <summary>A replica acts in the turn of its recovery, so the judge must hear of that first.</summary>
    private CausalSite SiteOf(SimulatedNode node)
    {
        CausalSite site = Sites[node.Index];
        if (site.Hosted?.Driver is { } driver && driver != site.Driver)
        {
            Judge.Recovered(site, driver);
        }

        return site;
    }

    private void AnsweredSync(CausalSite site, NodeId from, bool isMember, in ClientResponse response)
    {
        if (response.Outcome == ResponseOutcome.Ok && !isMember)
        {
            Judge.Report(Symptom.RemovedReplicaActs, $"{site.Node} accepted a sync of {from}, which it knows to be removed");
        }
        else if (response.Outcome == ResponseOutcome.Ok)
        {
            Judge.Shown(site, CausalCodec.DecodeAck(response.Result)!.Durable);
        }
        else if (site.Hosted is { IsDiskFull: true })
        {
            _count("write-refused");
        }
    }

    private void AnsweredCall(CausalSite site, Call call, in ClientResponse response)
    {
        if (response.Outcome == ResponseOutcome.Ok)
        {
            Dot[] heads = CausalCodec.FromMessage(CallReply.Parser.ParseFrom(response.Result).Heads);
            Judge.Shown(site, heads);
            if (call.Replicas > 0)
            {
                Judge.Acknowledged(heads[0], (int)call.Replicas);
            }
        }
        else if (response.Outcome == ResponseOutcome.Refused && call.Replicas <= 1 && site.Hosted!.QuotaReached is null
            && !(call.Replicas == 0 ? CrdtWorkload.MayBeRefused(CrdtQuery.Decode(call.Payload.Span)) : CrdtWorkload.MayBeRefused(CrdtUpdate.Decode(call.Payload.Span))))
        {
            Judge.Report(Symptom.FalseRefusal, $"{site.Node} refused a valid call: {Encoding.UTF8.GetString(response.Detail)}");
        }
    }
}
