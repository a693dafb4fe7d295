using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Protocol.Causal;

/// <summary>
/// One replica of a causal space as a pure stepper: the host passes inputs, calls <see cref="Flush"/> after a batch of them, and runs the
/// <see cref="Effects"/>. Events are applied at once, but whatever reveals one waits until it is durable. See docs/design/causal.md.
/// </summary>
internal sealed class CausalReplica
{
    private const int HeartbeatsUntilRelay = 3;
    private const int CallBytes = 256;

    private readonly NodeId _self;
    private readonly ulong _member;
    private readonly CausalOptions _options;
    private readonly SortedList<NodeId, Peer> _peers = [];

    // By origin: how many events were durable when its entry last changed.
    private readonly Dictionary<ulong, long> _changedAt = [];
    private readonly Queue<CausalEvent> _unwritten = new();

    // Outputs that wait until so many events are durable.
    private readonly Queue<(long Events, int Bytes, Action Release)> _gated = new();
    private readonly List<CausalCall> _behind = [];
    private readonly List<(CausalCall Call, CausalEffect.Reply Reply)> _unconfirmed = [];
    private IEnumerable<Dot>? _writing;
    private bool _hasMerged;
    private long _gatedBytes;
    private long _waitingBytes;
    private Dot[]? _handover;
    private Dot _lastEscrowUpdate;

    /// <param name="member">Identifies the disk.</param>
    /// <param name="origin">Random, and new at every start: a disk cannot tell that it was restored, so no run continues the ids of another.</param>
    /// <param name="history">As recovered from the disk.</param>
    public CausalReplica(NodeId self, ulong member, ulong origin, CausalSpaceRecord space, CausalHistory history, CausalOptions options)
    {
        (_self, _member, _options, History, Space) = (self, member, options, history, space);
        Origin = origin;
        Durable = new VersionVector(history.Seen.Dots);
        Reconfigure(space);
    }

    public Queue<CausalEffect> Effects { get; } = new();

    public ulong Origin { get; }

    public CausalSpaceRecord Space { get; private set; }

    public CausalHistory History { get; }

    public VersionVector Durable { get; }

    /// <summary>Null while the present run of some member has not reported.</summary>
    public StabilityCertificate? Stability { get; private set; }

    /// <summary>Whether an escrow update of this run waits for the disk. If such an update were lost unnoticed, its rights could be spent twice.</summary>
    public bool IsWritingEscrow => !Durable.Covers(_lastEscrowUpdate);

    /// <summary>Whether this replica is leaving, and the staying members that it reaches, one at least, have all that it had.</summary>
    public bool HasHandedOver => _handover is { } owed
        && Staying.Where(peer => peer.IsReachable).ToArray() is { Length: > 0 } reached && reached.All(peer => peer.Durable.Covers(owed));

    /// <summary>The members that hold stability back, with the number of this replica's events that each has not confirmed.</summary>
    public IEnumerable<(NodeId Node, long Lacks, bool IsReachable)> Laggards => Others
        .Select(peer => (peer.Node, Lacks: Durable.Count - Durable.Intersect(peer.Sender.Durable).Count, peer.Sender.IsReachable))
        .Where(peer => peer.Lacks > 0 || !peer.IsReachable);

    private IEnumerable<Peer> Others => _peers.Values.Where(peer => Space.Members.Contains(peer.Node));

    private IEnumerable<SyncSender> Staying => Others.Where(peer => Space.IsServedBy(peer.Node)).Select(peer => peer.Sender);

    /// <summary>The host ends a replica that is removed, so this one is always among the members.</summary>
    public void Reconfigure(CausalSpaceRecord space)
    {
        Space = space;
        _handover = space.Leaving.Contains(_self) ? [.. History.Seen.Dots] : null;
        foreach (NodeId node in space.Members.Where(node => node != _self))
        {
            _peers.TryAdd(node, new Peer(node, new SyncSender(History, Durable, _options), new SyncReceiver()));
        }
    }

    public void Call(CausalCall call)
    {
        bool isBehind = !History.Seen.Covers(call.After);
        if (!Space.IsServedBy(_self))
        {
            Refuse(call, CausalRefusal.NotAMember, Space.WhyNotServedBy(_self));
        }
        else if (_gatedBytes > _options.MaxPendingBytes || (_waitingBytes > _options.MaxPendingBytes && (isBehind || call.Replicas > 1)))
        {
            Refuse(call, CausalRefusal.Overloaded, "too many requests wait for the disk or for other replicas");
        }
        else if (isBehind)
        {
            _waitingBytes += SizeOf(call);
            _behind.Add(call);
        }
        else if (call.Replicas > 0)
        {
            Update(call);
        }
        else if (History.Store.TryRead(call.Payload.Span, out byte[] answer, out string? refusal, _options.PageBytes))
        {
            var reply = new CausalEffect.Reply(call.Request, answer, History.Heads());
            WhenDurable(CallBytes + answer.Length, () => Effects.Enqueue(reply));
        }
        else
        {
            WhenDurable(SizeOf(call), () => Refuse(call, CausalRefusal.Invalid, refusal!));
        }
    }

    public void Receive(MonotonicTime now, RequestToken request, NodeId from, SyncRequest sync)
    {
        if (!Space.Members.Contains(from) || !_peers.TryGetValue(from, out Peer? peer))
        {
            Effects.Enqueue(new CausalEffect.Refuse(request, CausalRefusal.NotAMember, Space.WhyNotServedBy(from)));
            return;
        }

        SyncReceiver receiver = peer.Receiver;
        Release(now, receiver);
        if (sync.KnownOrigin == Origin)
        {
            receiver.DirectUntil = now + (HeartbeatsUntilRelay * _options.Heartbeat);
            peer.Sender.Wake(now);
        }

        if (receiver.Take(sync) is { } image && !History.Seen.Covers(image.Seen))
        {
            History.Merge(image);
            _hasMerged = true;
        }

        (receiver.Held, receiver.Delivered) = ((request, sync, now + (_options.Heartbeat / 2)), 0);
        for (long before = -1; before != History.Seen.Count;)
        {
            before = History.Seen.Count;
            foreach (Peer each in Others)
            {
                DeliverHeld(now, each.Receiver);
            }
        }

        ResumeCalls(now);
    }

    /// <param name="ack">Null if no answer came.</param>
    public void Acknowledged(MonotonicTime now, NodeId peer, SyncAck? ack)
    {
        _peers[peer].Sender.Acknowledged(now, ack);
        Confirm(now);
    }

    /// <summary>The last append or checkpoint that this replica asked for is durable.</summary>
    public void Persisted()
    {
        foreach (Dot written in _writing!)
        {
            Durable.Add(written);
            _changedAt[written.Origin] = Durable.Count;
        }

        _writing = null;
        History.Log.Shrink(_options.MaxLogBytes, Durable);
        while (_gated.TryPeek(out (long Events, int Bytes, Action Release) oldest) && oldest.Events <= Durable.Count)
        {
            _gatedBytes -= _gated.Dequeue().Bytes;
            oldest.Release();
        }
    }

    /// <summary>Ends overdue waits and trims. Call it a few times per heartbeat.</summary>
    public void Tick(MonotonicTime now)
    {
        History.Orphans.RemoveAll(Deliver);
        ResumeCalls(now);
        Confirm(now);
        foreach (Peer peer in _peers.Values)
        {
            peer.Sender.Settle();
            if (peer.Receiver.Held?.Deadline <= now)
            {
                Release(now, peer.Receiver);
            }
        }

        Stability = StabilityCertificate.TryProve(Space, node => node == _self ? Durable : _peers[node].Sender.Settled);
        if (Stability is { } certificate)
        {
            History.Trim(certificate, _options.MinLogBytes);
        }
    }

    /// <summary>Starts the next write and the next round with each peer. What arrives while those are under way forms the next batch.</summary>
    public void Flush(MonotonicTime now)
    {
        if (_writing is null)
        {
            Write();
        }

        foreach (Peer peer in Others)
        {
            if (peer.Sender.Next(now, Origin, Space.Version) is { } sync)
            {
                Effects.Enqueue(new CausalEffect.Send(peer.Node, sync));
            }
        }
    }

    private static int SizeOf(CausalCall call) => CallBytes + call.Payload.Length;

    private void Update(CausalCall call)
    {
        var id = new Dot(Origin, History.Seen[Origin] + 1);
        var context = new UpdateContext(id, Math.Max(call.WallTime.UnixMilliseconds * 1000, History.Time + 1), _member, Origin);
        int members = Space.Members.Length - Space.Leaving.Length;
        if (call.Replicas > members)
        {
            Refuse(call, CausalRefusal.Invalid, $"the update asks for {call.Replicas} replicas, and '{Space.Name}' has {members}");
        }
        else if (!History.Store.TryPrepare(call.Payload.Span, context, out byte[] delta, out byte[] result, out var refusal))
        {
            WhenDurable(SizeOf(call), () => Refuse(call, refusal.Kind, refusal.Reason));
        }
        else if (delta.Length > _options.MaxDeltaBytes)
        {
            Refuse(call, CausalRefusal.TooLarge, $"the update takes {delta.Length} bytes, and the limit is {_options.MaxDeltaBytes}");
        }
        else
        {
            _ = Deliver(History.NewEvent(id, _self, context.TimeMicroseconds, delta));
            _lastEscrowUpdate = CrdtStore.IsEscrow(delta) ? id : _lastEscrowUpdate;
            var reply = new CausalEffect.Reply(call.Request, result, [id]);
            WhenDurable(SizeOf(call) + delta.Length, () => Written(call, reply));
        }
    }

    private void Written(CausalCall call, CausalEffect.Reply reply)
    {
        if (call.Replicas == 1)
        {
            Effects.Enqueue(reply);
            return;
        }

        _waitingBytes += SizeOf(call);
        _unconfirmed.Add((call, reply));
    }

    private void Confirm(MonotonicTime now) => _unconfirmed.RemoveAll(waiting =>
    {
        (CausalCall call, CausalEffect.Reply reply) = waiting;
        int copies = 1 + Staying.Count(peer => peer.Durable.Covers(reply.Heads[0]));
        if (copies >= call.Replicas)
        {
            Effects.Enqueue(reply);
        }
        else if (now >= call.Deadline)
        {
            Refuse(call, CausalRefusal.Unconfirmed, $"the update is durable on {copies} of the {call.Replicas} replicas that it asked for; it stays, and spreads when it can");
        }
        else
        {
            return false;
        }

        _waitingBytes -= SizeOf(call);
        return true;
    });

    private void ResumeCalls(MonotonicTime now)
    {
        CausalCall[] calls = [.. _behind];
        _behind.Clear();
        foreach (CausalCall call in calls)
        {
            _waitingBytes -= SizeOf(call);
            if (now >= call.Deadline)
            {
                Refuse(call, CausalRefusal.Behind, $"{_self} has not received all that this session has seen of '{Space.Name}'");
            }
            else
            {
                Call(call);
            }
        }
    }

    /// <summary>False while an ancestor is missing.</summary>
    private bool Deliver(CausalEvent next)
    {
        if (History.TryDeliver(next))
        {
            _unwritten.Enqueue(next);
        }

        return History.Seen.Covers(next.Id);
    }

    private void DeliverHeld(MonotonicTime now, SyncReceiver receiver)
    {
        IReadOnlyList<CausalEvent> events = receiver.Held?.Sync.Events ?? [];
        while (receiver.Delivered < events.Count && Deliver(events[receiver.Delivered]))
        {
            receiver.Delivered++;
        }

        if (receiver.Delivered == events.Count)
        {
            Release(now, receiver);
        }
    }

    /// <summary>Answers the held request. The sender repeats what was not delivered.</summary>
    private void Release(MonotonicTime now, SyncReceiver receiver)
    {
        if (receiver.Held is not { } held)
        {
            return;
        }

        receiver.Held = null;
        (RequestToken request, ulong knownOrigin, long knownCount) = (held.Request, held.Sync.KnownOrigin, held.Sync.KnownCount);
        WhenDurable(CallBytes, () =>
        {
            Dot[] news = [.. Durable.Dots.Where(last => knownOrigin != Origin || _changedAt.GetValueOrDefault(last.Origin) > knownCount)];
            ulong[] direct = [Origin, .. Others.Where(peer => peer.Receiver != receiver && now < peer.Receiver.DirectUntil).Select(peer => peer.Receiver.Origin)];
            Effects.Enqueue(new CausalEffect.Acknowledge(request, new SyncAck(Origin, news, direct, receiver.Transfer, receiver.ReceivedBytes)));
        });
    }

    private void Write()
    {
        if (_hasMerged)
        {
            // The journal cannot express a merge, and later events depend on it.
            (_hasMerged, _writing) = (false, History.Seen.Dots.ToArray());
            _unwritten.Clear();
            Effects.Enqueue(new CausalEffect.Checkpoint());
        }
        else if (_unwritten.Count > 0)
        {
            List<CausalEvent> batch = [_unwritten.Dequeue()];
            for (int bytes = batch[0].Bytes; _unwritten.TryPeek(out CausalEvent? next) && (bytes += next.Bytes) <= _options.BatchBytes;)
            {
                batch.Add(_unwritten.Dequeue());
            }

            _writing = batch.Select(written => written.Id);
            Effects.Enqueue(new CausalEffect.Append(batch));
        }
    }

    private void WhenDurable(int bytes, Action release)
    {
        if (Durable.Count == History.Seen.Count)
        {
            release();
            return;
        }

        _gatedBytes += bytes;
        _gated.Enqueue((History.Seen.Count, bytes, release));
    }

    private void Refuse(CausalCall call, CausalRefusal kind, string reason) => Effects.Enqueue(new CausalEffect.Refuse(call.Request, kind, reason));

    private sealed record Peer(NodeId Node, SyncSender Sender, SyncReceiver Receiver);
}
