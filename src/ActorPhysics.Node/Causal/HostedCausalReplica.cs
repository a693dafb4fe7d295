using ActorPhysics.Actors.Causal;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Causal;

/// <summary>One run of this node's replica of a causal space: it recovers, connects a <see cref="CausalDriver"/> to the node, and ends.</summary>
internal sealed class HostedCausalReplica(NodeCore node, CausalItem item) : ICausalHost, IAttachedReplica
{
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RestartPause = TimeSpan.FromSeconds(2);

    // Unanswered requests, and whether each came with a token.
    private readonly Dictionary<RequestToken, bool> _open = [];
    private CausalDriver? _driver;
    private bool _isRecovering;
    private bool _isLoopGone;
    private string _lastWarning = "";

    public CausalSpaceRecord Space { get; private set; } = item.Space;

    public string Name => Space.Name;

    public JournalStreamId Stream { get; } = item.StreamOn(node.Id);

    /// <summary>Null while it recovers, and after its end.</summary>
    public CausalDriver? Driver => EndedBecause is null ? _driver : null;

    public string? EndedBecause { get; private set; }

    /// <summary>When another run may take its place.</summary>
    public MonotonicTime RestartAt { get; private set; } = MonotonicTime.Never;

    /// <summary>Whether it has ended and no longer uses the storage.</summary>
    public bool IsClosed => EndedBecause is not null && (_isLoopGone || (!_isRecovering && _driver is not { IsWriting: true }));

    public long SentBytes { get; private set; }

    public Action<Exception?>? OnEnded { get; set; }

    public void Attach(IEventLoop loop, IJournal journal, ISnapshotStore snapshots)
    {
        CausalStorage? storage = null;
        var history = new CausalHistory(new CrdtStore(node.Machines.Crdts));
        _isRecovering = true;
        node.Ports.Worker.Start(new BlockingJob(() => storage = Recover(journal, snapshots, history), Start), loop);

        void Start(Exception? fault)
        {
            _isRecovering = false;
            if (fault is not null)
            {
                Failed(fault);
            }
            else if (EndedBecause is null)
            {
                var options = new CausalOptions { MaxDeltaBytes = node.Options.Limits.MaxCommandBytes };
                options = options with
                {
                    BatchBytes = Math.Min(options.BatchBytes, options.MaxDeltaBytes),

                    // A page and the value that ends it must fit into Akka's frame, of which a command takes up to half.
                    PageBytes = Math.Min(options.PageBytes, options.MaxDeltaBytes / 2),
                    MaxStateBytes = Math.Min(options.MaxStateBytes, node.Capacity.MaxStateBytes),
                };
                var replica = new CausalReplica(node.Id, storage!.Member, CausalSpaces.NewIdentity(), Space, history, options);
                (_driver = new CausalDriver(replica, storage, options, loop, node.Ports.Worker, this)).Start();
            }
        }
    }

    public void Detach(string reason, bool mayRestart)
    {
        _isLoopGone = true;
        if (mayRestart)
        {
            Warn(reason);
        }

        End(reason, mayRestart);
    }

    public void Reconfigure(CausalSpaceRecord space)
    {
        Space = space;
        Driver?.Step(replica => replica.Reconfigure(space));
    }

    /// <summary>Passes on a request that the replica will answer. It must be running.</summary>
    public void Accept(RequestToken request, bool hasToken, Action<CausalReplica> input)
    {
        _open[request] = hasToken;
        Driver!.Step(input);
    }

    public void End(string reason, bool mayRestart, Exception? fault = null)
    {
        if (EndedBecause is not null)
        {
            return;
        }

        (EndedBecause, RestartAt) = (reason, mayRestart ? node.Loop.Now + RestartPause : MonotonicTime.Never);
        _driver?.Stop();
        foreach (RequestToken request in _open.Keys)
        {
            node.Router.Respond(request, ResponseOutcome.Unknown, reason);
        }

        _open.Clear();
        OnEnded?.Invoke(fault);
    }

    public void Failed(Exception fault)
    {
        CausalLog.Stopped(node.Logger, Space.Name, fault.Message);
        End(fault.Message, mayRestart: fault is not (JournalFaultException or InvalidDataException), fault);
    }

    public void Warn(string problem)
    {
        if (problem != _lastWarning)
        {
            CausalLog.WriteFailed(node.Logger, Space.Name, _lastWarning = problem);
        }
    }

    public void Send(NodeId peer, byte[] request, Action<SyncAck?> answer)
    {
        SentBytes += request.Length;
        node.Requests.Ask(peer, Stream.Group, RequestKind.Causal, request, SyncTimeout, reply =>
        {
            if (reply.Outcome == ResponseOutcome.NoSuchGroup)
            {
                node.Causal.Announcer.Tell(peer, [Space]);
            }

            answer(reply.IsDone ? CausalCodec.DecodeAck(reply.Result.Span) : null);
        });
    }

    public void Respond(CausalEffect response)
    {
        switch (response)
        {
            case CausalEffect.Reply reply:
                _open.Remove(reply.Request, out bool hasToken);
                node.Router.Deliver(reply.Request, new ClientResponse
                {
                    RequestId = new RequestId(reply.Request.Request),
                    Result = CausalCodec.Encode(reply),
                    Level = ConsistencyLevel.Causal,
                    Token = hasToken ? TokenOf(reply.Heads).Bytes : default,
                });
                break;
            case CausalEffect.Acknowledge acknowledge:
                byte[] ack = CausalCodec.Encode(acknowledge.Ack);
                SentBytes += ack.Length;
                _open.Remove(acknowledge.Request);
                node.Router.Respond(acknowledge.Request, ResponseOutcome.Ok, "", result: ack);
                break;
            case CausalEffect.Refuse refuse:
                _open.Remove(refuse.Request);
                node.Router.Respond(refuse.Request, OutcomeOf(refuse.Kind), refuse.Reason);
                break;
            default:
                throw new ArgumentException($"{response.GetType().Name} is no response", nameof(response));
        }
    }

    private static ResponseOutcome OutcomeOf(CausalRefusal refusal) => refusal switch
    {
        CausalRefusal.TooLarge => ResponseOutcome.TooLarge,
        CausalRefusal.Overloaded => ResponseOutcome.Overloaded,
        CausalRefusal.NotAMember => ResponseOutcome.NoSuchGroup,
        CausalRefusal.Behind => ResponseOutcome.TooStale,
        CausalRefusal.Unconfirmed => ResponseOutcome.Unknown,
        _ => ResponseOutcome.Refused,
    };

    private CausalToken TokenOf(Dot[] heads) => CausalToken.OfVector(node.Local.Cluster, Space.Space, heads.Select(head => KeyValuePair.Create(head.Origin, head.Sequence)));

    private CausalStorage Recover(IJournal journal, ISnapshotStore snapshots, CausalHistory history)
    {
        // Read on the worker, after the last write of an earlier run.
        CausalItem known = node.Registry.Causal[Stream.Group];
        var storage = new CausalStorage(Stream, journal, snapshots, known.Copy, Register);
        storage.Recover(history);
        if (storage.LacksCheckpoint && known.SnapshotStore != node.Ports.Replicas.SnapshotStore)
        {
            // One replica can be repaired by its peers, but a wrong store on all nodes would leave the space empty.
            throw new InvalidDataException("the snapshot store lacks the checkpoint, and its settings may have changed. Put them back, or copy the old store's contents");
        }

        if (storage.Loss is { } loss)
        {
            CausalLog.Damaged(node.Logger, Space.Name, known.Space.Members.Length > 1 ? loss : throw new InvalidDataException($"the only replica is damaged: {loss}"));
        }
        else if (storage.WasForgotten)
        {
            CausalLog.Forgotten(node.Logger, Space.Name);
        }

        byte[]? backup = storage.CheckpointBytes == 0 ? node.Importer.ReadCausal(Space) : null;
        if (backup is not null)
        {
            history.Merge(CausalCodec.DecodeCheckpoint(backup).Image);
        }

        storage.TakeOver(history, CausalSpaces.NewIdentity(), hasImported: backup is not null);
        return storage;
    }

    /// <summary>On the worker.</summary>
    private void Register(CausalCopy copy)
    {
        CausalItem known = node.Registry.Causal[Stream.Group];
        CausalItem next = known with { Copy = copy, SnapshotStore = node.Ports.Replicas.SnapshotStore };
        if (next != known)
        {
            node.Registry.Write(next);
        }
    }
}
