using System.Collections.Concurrent;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Wal;

/// <summary>Asks the other nodes for a <see cref="RepairEvidence"/>. It asks as a client, because this node has not started. It blocks.</summary>
internal sealed class RepairSurvey : IDisposable
{
    private const int GroupsPerPage = 100;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<ClusterNodeStatus> _discovered = new();
    private readonly PhysicsSettings _settings;
    private readonly NodeRoster _roster;
    private readonly IActorRef _listener;

    public RepairSurvey(ExtendedActorSystem system, PhysicsSettings settings)
    {
        _settings = settings;
        _roster = new NodeRoster(system, settings.Node, ActorRefs.Nobody, settings.Nodes);
        _listener = system.ActorOf(Props.Create<DiscoveryListener>(_discovered).WithDeploy(Deploy.Local));
        system.EventStream.Subscribe(_listener, typeof(NodeDiscovered));
    }

    public RepairEvidence Take()
    {
        while (_discovered.TryDequeue(out ClusterNodeStatus found))
        {
            _roster.Learn(found.Node, found.Name, found.Address);
        }

        NodeId[] others = [.. _roster.Nodes.Select(known => known.Node).Where(node => node != _settings.Node)];
        NodeStatus[] answers = [.. Task.WhenAll(others.Select(StatusOfAsync)).GetAwaiter().GetResult().OfType<NodeStatus>()];
        foreach (ClusterNodeStatus named in answers.SelectMany(status => status.Nodes))
        {
            if (!new NodeItem(named).IsRemoved && !Array.Exists(answers, status => status.Node == named.Node))
            {
                _roster.Learn(named.Node, named.Name, named.Address);
            }
        }

        var evidence = new RepairEvidence(_settings.Options, answers) { Silent = [.. others.Except(answers.Select(status => status.Node))] };
        return Array.Find(GroupView.AllOf(answers), group => group.Id == _settings.ConfigGroup)?.Leader?.Node.Node is { } leader
            ? evidence with { Spaces = Read<SpacesAnswer>(leader, new AskSpaces())?.Spaces, Shards = ReadShards(leader) }
            : evidence;
    }

    public void Dispose() => _listener.Tell(PoisonPill.Instance, ActorRefs.NoSender);

    private List<GroupRecord>? ReadShards(NodeId leader)
    {
        List<GroupRecord> shards = [];
        GroupId from = default;
        while (Read<GroupsAnswer>(leader, new AskGroups("", from, GroupsPerPage)) is { } page)
        {
            shards.AddRange(page.Groups);
            if (!page.More)
            {
                return shards;
            }

            from = new GroupId(shards[^1].Group.Value + 1);
        }

        return null;
    }

    private TAnswer? Read<TAnswer>(NodeId leader, ConfigQuery query)
        where TAnswer : ConfigAnswer
    {
        var read = new ReadOperation { Query = ConfigCodec.Encode(query), Level = ConsistencyLevel.StrongRead };
        byte[] operation = ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(read);
        byte[]? result = AskAsync(leader, _settings.ConfigGroup, RequestKind.Read, operation).GetAwaiter().GetResult();
        return result is not null && ConfigCodec.TryRead(result, out ConfigAnswer? answer, out _) ? answer as TAnswer : null;
    }

    /// <summary>Null also if another node, or a node of another cluster, has that address.</summary>
    private async Task<NodeStatus?> StatusOfAsync(NodeId node)
    {
        byte[]? result = await AskAsync(node, default, RequestKind.Status, []).ConfigureAwait(false);
        if (result is null || !NodeStatus.TryRead(result, out NodeStatus? status))
        {
            return null;
        }

        return status.Node == node && status.Cluster == GroupPlan.ClusterOf(_settings.Options.Cluster) ? status : null;
    }

    /// <summary>Null if the node refuses or does not answer.</summary>
    private async Task<byte[]?> AskAsync(NodeId node, GroupId group, RequestKind kind, byte[] operation)
    {
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest
        {
            RequestId = new RequestId(1),
            Group = group,
            PatienceMs = (uint)AnswerTimeout.TotalMilliseconds,
            Kind = kind,
            Operation = operation,
        });
        try
        {
            var message = new NodeRequest(default, group, request, _settings.Cluster);
            object reply = await _roster.ActorOf(node)!.Ask<object>(message, AnswerTimeout).ConfigureAwait(false);
            if (reply is not NodeResponse answer || !ClientResponse.TryRead(answer.Response.Span, out ClientResponse response))
            {
                return null;
            }

            return response.Outcome == ResponseOutcome.Ok ? response.Result.ToArray() : null;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    internal sealed class DiscoveryListener(ConcurrentQueue<ClusterNodeStatus> discovered) : UntypedActor
    {
        protected override void OnReceive(object message) => discovered.Enqueue(((NodeDiscovered)message).Node);
    }
}
