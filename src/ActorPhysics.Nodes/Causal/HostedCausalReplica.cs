using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Causal;

/// <summary>This node's replica of a causal space. It connects a <see cref="CausalDriver"/> to the node.</summary>
internal sealed class HostedCausalReplica(NodeCore node, CausalItem item) : AttachedReplica(node, item.Space.Name, item.StreamOn(node.Id)), ICausalHost
{
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(2);

    // Unanswered requests, and whether each came with a token.
    private readonly Dictionary<RequestToken, bool> _open = [];

    public CausalSpaceRecord Space { get; private set; } = item.Space;

    /// <summary>Null while it recovers, and after its end.</summary>
    public CausalDriver? Driver => StoppedBecause is null ? (CausalDriver?)LastDriver : null;

    public long SentBytes { get; private set; }

    public string? QuotaReached => Node.Capacity.Reading.DiskShortage ?? Node.Capacity.Reading.MemoryShortage ?? Driver?.QuotaReached;

    public override bool NeedsLeader => false;

    /// <summary>It serves once it is recovered. Neither a new copy nor one that can never run here keeps the node from being ready.</summary>
    public override ReplicaFitness Fitness => Driver is not null || Node.Ports.Replicas.IsVolatile ? ReplicaFitness.Fit
        : StoppedBecause is not null ? ReplicaFitness.Unfit
        : Node.Registry.Causal[Id].Copy.HasData ? ReplicaFitness.CatchingUp
        : ReplicaFitness.Fit;

    public override ReplicaActor? Leading => null;

    public override BackupSource? Backup => Driver is { } driver ? new BackupSource.Member(() => Capture(driver.Replica.History)) : null;

    public override DrainRule Drain => DrainRule.Automatic;

    /// <summary>Its events merge to the same state in every build.</summary>
    public override FinalSnapshotOffer? FinalSnapshot => null;

    /// <summary>It emits no effects, and its members differ by design.</summary>
    public override (LogTime? Effect, LogTime? Divergence) Oldest => default;

    public override GroupStatus? Status(StatusOperation asked) => IsRemoved ? null : CausalReports.StatusOf(this);

    public override NodeEvidence AddTo(NodeEvidence evidence, StatusOperation asked) =>
        IsRemoved || !Space.IsServedBy(Node.Id) ? evidence : evidence with { Causal = evidence.Causal.Add(CausalReports.EvidenceOf(this, asked.WithDesign)) };

    public override ReplicatedStateCapture? CaptureState() => null;

    public void Reconfigure(CausalSpaceRecord space)
    {
        Space = space;
        Driver?.Step(() => Driver.Replica.Reconfigure(space));
    }

    /// <summary>Passes on a request that the replica will answer. It must be running.</summary>
    public void Accept(RequestToken request, bool hasToken, Action input)
    {
        _open[request] = hasToken;
        Driver!.Step(input);
    }

    public override void Failed(Exception fault) => End(fault.Message, MayPass(fault), fault);

    public void Send(NodeId peer, byte[] request, Action<SyncAck?> answer)
    {
        SentBytes += request.Length;
        Node.Requests.Ask(peer, Stream.Group, RequestKind.Causal, request, SyncTimeout, reply =>
        {
            if (reply.Outcome == ResponseOutcome.NoSuchGroup)
            {
                Node.Causal.Announcer.Tell(peer, [Space]);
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
                Node.Router.Deliver(reply.Request, new ClientResponse
                {
                    RequestId = new RequestId(reply.Request.Request),
                    Result = CausalCodec.EncodeReply(reply.Result, reply.Heads),
                    Level = ConsistencyLevel.Causal,
                    Token = hasToken ? TokenOf(reply.Heads).Bytes : default,
                });
                break;
            case CausalEffect.Acknowledge acknowledge:
                byte[] ack = CausalCodec.Encode(acknowledge.Ack);
                SentBytes += ack.Length;
                _open.Remove(acknowledge.Request);
                Node.Router.Respond(acknowledge.Request, ResponseOutcome.Ok, "", result: ack);
                break;
            case CausalEffect.Refuse refuse:
                _open.Remove(refuse.Request);
                Node.Router.Respond(refuse.Request, OutcomeOf(refuse.Kind), refuse.Reason, code: CodeOf(refuse.Kind));
                break;
            default:
                throw new ArgumentException($"{response.GetType().Name} is no response", nameof(response));
        }
    }

    protected override Func<StepperDriver> Recover(IEventLoop loop, IJournal journal, ISnapshotStore snapshots)
    {
        var history = new CausalHistory(new CrdtStore(Node.Machines.Crdts));
        CausalStorage storage = Read(journal, snapshots, history);
        CausalOptions options = Node.Ports.CausalBounds with { MaxDeltaBytes = Node.Options.Limits.MaxCommandBytes };
        options = options with
        {
            BatchBytes = Math.Min(options.BatchBytes, options.MaxDeltaBytes),

            // A page and the value that ends it must fit into Akka's frame, of which a command takes up to half.
            PageBytes = Math.Min(options.PageBytes, options.MaxDeltaBytes / 2),
            MaxStateBytes = Math.Min(options.MaxStateBytes, Node.Capacity.MaxStateBytes),
        };
        return () => new CausalDriver(new CausalReplica(Node.Id, storage.Member, Node.Ports.NewIdentity(), Space, history, options), storage, options, loop, Node.Ports.Worker, this);
    }

    protected override void OnEnding(bool mayRestart, Exception? fault)
    {
        foreach (RequestToken request in _open.Keys)
        {
            Node.Router.Respond(request, ResponseOutcome.Unknown, StoppedBecause!);
        }

        _open.Clear();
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

    private static RefusalCode CodeOf(CausalRefusal refusal) => refusal switch
    {
        CausalRefusal.TooFewRights => RefusalCode.TooFewRights,
        CausalRefusal.GrantOfEarlierRun => RefusalCode.GrantOfEarlierRun,
        _ => RefusalCode.None,
    };

    private MemberCapture Capture(CausalHistory history)
    {
        CausalImage image = history.Capture();
        Dot[] seen = image.Seen;
        return new MemberCapture(CausalCodec.Encode(new CausalCheckpoint(image, [], history.Orphans)), () => Driver?.Replica.Durable.Covers(seen) == true);
    }

    private CausalToken TokenOf(Dot[] heads) => CausalToken.OfVector(Node.Local.Cluster, Space.Space, heads.Select(head => KeyValuePair.Create(head.Origin, head.Sequence)));

    private CausalStorage Read(IJournal journal, ISnapshotStore snapshots, CausalHistory history)
    {
        // Read on the worker, after the last write of an earlier run.
        CausalItem known = Node.Registry.Causal[Stream.Group];
        var storage = new CausalStorage(Stream, journal, snapshots, known.Copy, Register);
        storage.Recover(history);
        if (storage.LacksCheckpoint && known.SnapshotStore != Node.Ports.Replicas.SnapshotStore)
        {
            // One replica can be repaired by its peers, but a wrong store on all nodes would leave the space empty.
            throw new InvalidDataException("the snapshot store lacks the checkpoint, and its settings may have changed. Put them back, or copy the old store's contents");
        }

        if (storage.Loss is { } loss)
        {
            CausalLog.Damaged(Node.Logger, Space.Name, known.Space.Members.Length > 1 ? loss : throw new InvalidDataException($"the only replica is damaged: {loss}"));
        }
        else if (storage.WasForgotten)
        {
            CausalLog.Forgotten(Node.Logger, Space.Name);
        }

        byte[]? backup = storage.CheckpointBytes == 0 ? Node.Importer.ReadCausal(Space) : null;
        if (backup is not null)
        {
            history.Merge(CausalCodec.DecodeCheckpoint(backup).Image);
        }

        storage.TakeOver(history, Node.Ports.NewIdentity(), hasImported: backup is not null);
        return storage;
    }

    /// <summary>On the worker.</summary>
    private void Register(CausalCopy copy)
    {
        CausalItem known = Node.Registry.Causal[Stream.Group];
        CausalItem next = known with { Copy = copy, SnapshotStore = Node.Ports.Replicas.SnapshotStore };
        if (next != known)
        {
            Node.Registry.Write(next);
        }
    }
}
