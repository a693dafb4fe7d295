using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>Somebody who waits for the answer to a request that is for a node itself. Answered once, on the loop.</summary>
internal interface IOrderAsker
{
    /// <summary>Whether it is another node, and no client.</summary>
    bool IsNode { get; }

    /// <summary>Whether what it proved of itself allows it to speak for a node.</summary>
    bool MaySpeakFor(NodeId node);

    /// <summary>An answer that consists of its outcome.</summary>
    void Answer(ResponseOutcome outcome, string detail);

    /// <param name="result">What was asked for.</param>
    void Answer(ReadOnlySpan<byte> result);

    void AnswerNotLeader(LeaderHint leader);
}

/// <summary>Carries out what the config group, or an operator, orders about a node's replicas. On the loop.</summary>
internal interface IHostingOrders
{
    /// <summary>Orders a replica of a group to live here from now on.</summary>
    /// <param name="group">The group.</param>
    /// <param name="order">Which replica, and of what.</param>
    /// <param name="answer">Called once, on the loop.</param>
    void Host(GroupId group, in HostReplicaOperation order, Action<HostingAnswer> answer);

    /// <summary>Ends a group on this node for ever.</summary>
    void Retire(GroupId group, in RetireGroupOperation order, Action<HostingAnswer> answer);
}

/// <summary>What every host does when it is asked as a node: orders about its replicas, reports of other nodes, parcels.</summary>
/// <param name="configGroup">The config group's id.</param>
/// <param name="find">The replica of a group that runs here; null when none does.</param>
/// <param name="hosting">Carries out orders about replicas.</param>
/// <param name="courier">Brings the parcels of handoffs.</param>
/// <param name="reporter">Knows where the config leader was last; null without a config group.</param>
/// <param name="reports">Where reports end, while this node has a replica of the config group.</param>
internal sealed class OrderDesk(
    GroupId configGroup, Func<GroupId, ReplicaActor?> find, IHostingOrders hosting, HandoffCourier courier, Func<NodeReporter?> reporter, Func<INodeReportSink?> reports)
{
    private const int MostPieceBytes = 512 * 1024;

    /// <summary>Whether requests of this kind are for the node itself.</summary>
    public static bool AreOfKind(RequestKind kind) =>
        kind is RequestKind.HostReplica or RequestKind.RetireGroup or RequestKind.NodeReport or RequestKind.FetchHandoff or RequestKind.ReadParcel;

    public void Accept(IOrderAsker asker, in ClientRequest request)
    {
        ArgumentNullException.ThrowIfNull(asker);
        if (!asker.IsNode && request.Kind is RequestKind.FetchHandoff or RequestKind.ReadParcel)
        {
            // A client reads keys from the group that owns them, and they change their group by the config group's word only.
            asker.Answer(ResponseOutcome.NotAuthorized, "only nodes fetch parcels");
            return;
        }

        switch (request.Kind)
        {
            case RequestKind.HostReplica:
                Host(asker, request);
                break;
            case RequestKind.RetireGroup when RetireGroupOperation.TryRead(request.Operation, out RetireGroupOperation retire):
                hosting.Retire(request.Group, retire, AnswerTo(asker));
                break;
            case RequestKind.NodeReport when NodeReportCodec.TryDecode(request.Operation, out HostingReport? report, out ulong knownNodes):
                Take(asker, report, knownNodes);
                break;
            case RequestKind.FetchHandoff when FetchHandoffOperation.TryRead(request.Operation, out FetchHandoffOperation? fetch):
                Fetch(asker, request.Group, fetch);
                break;
            case RequestKind.ReadParcel when ReadParcelOperation.TryRead(request.Operation, out ReadParcelOperation read):
                ReadParcelAfterPrefetch(asker, request.Group, read);
                break;
            default:
                asker.Answer(ResponseOutcome.BadRequest, "the order is malformed, or of a later version");
                break;
        }
    }

    private static Action<HostingAnswer> AnswerTo(IOrderAsker asker) => end => asker.Answer(end.Outcome, end.Detail);

    private static bool TryReadPage(ReplicaActor giver, ReadParcelOperation read, out ReadOnlyMemory<byte> piece)
    {
        piece = giver.ReadState(state => state.Rows?.ReadPiece(read)?.ToByteArray());
        return !piece.IsEmpty;
    }

    private void Host(IOrderAsker asker, in ClientRequest request)
    {
        if (HostReplicaOperation.TryRead(request.Operation, out HostReplicaOperation order, out string? refusal))
        {
            hosting.Host(request.Group, order, AnswerTo(asker));
        }
        else
        {
            asker.Answer(ResponseOutcome.BadRequest, refusal);
        }
    }

    private void Take(IOrderAsker asker, HostingReport report, ulong knownNodes)
    {
        if (!asker.MaySpeakFor(report.Node))
        {
            asker.Answer(ResponseOutcome.NotAuthorized, $"who asks has not proved to be {report.Node}");
        }
        else if (ReportDesk.Take(reports(), report, knownNodes) is { } answer)
        {
            asker.Answer(answer.Encode());
        }
        else
        {
            asker.AnswerNotLeader(ReportDesk.LeaderKnownTo(find(configGroup), reporter()));
        }
    }

    private void Fetch(IOrderAsker asker, GroupId group, FetchHandoffOperation fetch)
    {
        ReplicaActor? taker = find(group);
        if (taker is null || taker.Role != LineRole.Leader)
        {
            asker.AnswerNotLeader(taker is null ? default : new LeaderHint(taker.LeaderNode, taker.Epoch));
            return;
        }

        if (fetch.CopiesAhead)
        {
            CourierEnd progress = courier.CopyAhead(group, fetch.Order, fetch.Sources);
            asker.Answer(progress.Outcome, progress.Detail);
            return;
        }

        courier.Fetch(group, fetch.Order, fetch.Sources, end => asker.Answer(end.Outcome, end.Detail));
    }

    private void ReadParcelAfterPrefetch(IOrderAsker asker, GroupId group, ReadParcelOperation read)
    {
        if (read is { Page: not null, OffsetBytes: 0 } && find(group)?.Prefetcher is { } prefetcher)
        {
            prefetcher.Run(fork => PageBuilder.Read(((ICopyingMachine)fork).Transit, read), courier.Loop, () => ReadParcel(asker, group, read));
        }
        else
        {
            ReadParcel(asker, group, read);
        }
    }

    /// <summary>Any replica that has applied the giver's entry has the whole parcel; one that has not yet says so.</summary>
    private void ReadParcel(IOrderAsker asker, GroupId group, ReadParcelOperation read)
    {
        read = read with { MaxBytes = Math.Min(read.MaxBytes, MostPieceBytes) };
        ReadOnlyMemory<byte> piece = default;
        bool isKept = find(group) is { IsStopped: false, IsStateBroken: false } giver
            && (read.Page is null
                ? giver.TryReadParcel(read.Handoff, read.OffsetBytes, read.MaxBytes, out piece)
                : TryReadPage(giver, read, out piece));
        if (isKept)
        {
            asker.Answer(piece.Span);
        }
        else
        {
            asker.Answer(ResponseOutcome.Unavailable, $"no parcel of {read.Handoff} is kept here");
        }
    }
}
