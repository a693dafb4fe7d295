using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Crashes;

/// <summary>
/// Sends this node's evidence to the others, and takes theirs from the answers. It needs no quorum, and is silent without evidence. Used on the loop.
/// </summary>
internal sealed class EvidenceExchange(NodeCore node, CrashGuard guard) : ITimerTarget
{
    // For so long after a change, a node that does not answer is expected back.
    private static readonly TimeSpan Urgency = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan UrgentPeriod = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(5);

    private readonly Dictionary<NodeId, CrashRecord> _delivered = [];
    private readonly HashSet<NodeId> _asked = [];
    private MonotonicTime _urgentUntil;
    private MonotonicTime _nextRefresh;
    private TimerHandle _timer;
    private (CrashRecord? Evidence, byte[] Bytes) _encoded = (null, []);

    public void OnChanged()
    {
        _urgentUntil = node.Loop.Now + Urgency;
        Send();
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (node.Loop.Now >= _nextRefresh)
        {
            _nextRefresh = node.Loop.Now + Period;
            Refresh();
        }

        Send();
    }

    /// <summary>Lets old incidents expire, and repeats what is set aside for a node that has lost its file or has none.</summary>
    private void Refresh()
    {
        guard.Learn([]);
        if (guard.Evidence.Proven is not [])
        {
            _delivered.Clear();
        }
    }

    private void Send()
    {
        node.Loop.CancelTimer(_timer);
        CrashRecord evidence = guard.Evidence;
        if (evidence.Incidents is [])
        {
            return;
        }

        _encoded = _encoded.Evidence == evidence ? _encoded : (evidence, evidence.Encode());
        NodeId[] behind = [.. node.Directory.Others.Where(peer => _delivered.GetValueOrDefault(peer) != evidence)];
        foreach (NodeId peer in behind.Where(_asked.Add))
        {
            node.Requests.Ask(
                peer, default, RequestKind.CrashEvidence, _encoded.Bytes, Period, answer => OnAnswer(peer, evidence, answer), isCounted: false);
        }

        guard.AwaitsPeers = behind is not [] && node.Loop.Now < _urgentUntil;
        _timer = node.Loop.SetTimer(node.Loop.Now + (guard.AwaitsPeers ? UrgentPeriod : Period), this, tag: 0);
    }

    private void OnAnswer(NodeId peer, CrashRecord sent, PeerAnswer answer)
    {
        _asked.Remove(peer);
        if (answer.IsDone && GeneratedMessages.TryParse(CrashEvidence.Parser, answer.Result.Span, out CrashEvidence? theirs))
        {
            guard.Learn(Incident.AllIn(theirs));
        }

        if (answer.Outcome == ResponseOutcome.Ok)
        {
            _delivered[peer] = sent;
        }
    }
}
