using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Transactions;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>The observer of a replica whose host can reach the config group.</summary>
internal interface IAssignmentObserver
{
    /// <summary>Passes the request to the node's <see cref="AssignmentClient"/>.</summary>
    void Ask(AskConfigGroup request);
}

/// <inheritdoc cref="ConfigGroupAnswered"/>
internal sealed class AssignmentMail(AskConfigGroup request, Assignment? assignment) : ReplicaMail
{
    public AskConfigGroup Request { get; } = request;

    public Assignment? Assignment { get; } = assignment;
}

/// <summary>Takes the requests of a node's primary-backup replicas to the config group's leader, and the answers back. Used on the loop.</summary>
/// <param name="nodes">The known nodes, this one first.</param>
internal sealed class AssignmentClient(INodeRequests requests, GroupId configGroup, Func<IEnumerable<NodeId>> nodes)
{
    private readonly GroupPost _post = new(requests, configGroup, nodes);

    public void Ask(ReplicaActor replica, AskConfigGroup request)
    {
        void Answer(Assignment? assignment) => replica.Signal(new AssignmentMail(request, assignment));

        if (request.Command is null)
        {
            var read = new ReadOperation { Query = ConfigCodec.Encode(new AskAssignment(request.Group, request.Incarnation)), Level = ConsistencyLevel.StrongRead };
            _post.AskLeader(configGroup, RequestKind.Read, ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(read), reply =>
                Answer(reply is { IsDone: true } && ConfigCodec.TryRead(reply.Result.Span, out ConfigAnswer? answer, out _) ? (answer as AssignmentAnswer)?.Assignment : null));
        }
        else
        {
            var command = new CommandView { Kind = CommandKind.User, Payload = ConfigCodec.Encode(request.Command) };
            _post.AskLeader(configGroup, RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(command), reply =>
                Answer(reply is { IsDone: true } && ConfigCodec.TryRead(reply.Result.Span, out ConfigResult? result, out _) ? result.Assignment : null));
        }
    }
}
