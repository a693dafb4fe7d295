using ActorPhysics.Actors.Outbox;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Runtime;

/// <summary>A node's activations, in every host. An entity has one only while calls wait for it. Used on the loop. See docs/design/entities.md.</summary>
internal sealed partial class EntityRuntime : IEntityRuntime
{
    // So many deliveries of a shard may hang before its other entities notice.
    private const int DeliveriesInFlight = 1024;

    private static readonly TimeSpan ShardTimeout = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ByteString, Activation> _activations = [];
    private readonly NodeCore _node;
    private readonly NodeRequests _shards;
    private readonly ReplySender _replies;
    private readonly LoopQueue<Batch> _ended;

    /// <param name="caller">Delivers timers, messages and answers.</param>
    /// <param name="runHandlers">Runs user code later, off the loop. It may block.</param>
    public EntityRuntime(NodeCore node, IServiceProvider? services, EntityCaller caller, Action<Action> runHandlers)
    {
        _node = node;
        Types = EntityTypes.Of(node.Machines);
        Services = new HandlerServices(services, node.Clock) { Flows = FlowHost.For(caller.Runtime, Types, node.Logger) };
        RunHandlers = runHandlers;
        (_shards, _replies) = (new NodeRequests(node), new ReplySender(node));
        _ended = new LoopQueue<Batch>(node.Loop, static batch => batch.Owner.OnBatchEnded(batch));
        OutboxPolicy policy = node.Options.Effects.ToPolicy();
        var host = new OutboxHost(node.Id, node.Requests, new EntityEffects(node, caller, policy));
        Outboxes = new OutboxDesk(node.Loop, new Supervisor(node), policy with { MostInFlight = policy.MostInFlight + DeliveriesInFlight }, host, node.Random);
        new StateSweep(node, this).Start();
    }

    public OutboxDesk Outboxes { get; }
    public EntityTypes Types { get; }
    public HandlerServices Services { get; }
    public Action<Action> RunHandlers { get; }
    public IEventLoop Loop => _node.Loop;

    public RequestRefusal? Accept(HostedGroup group, in ClientRequest request, RequestToken token)
    {
        ReplicaActor replica = group.Actor!;
        if (replica.Engine.State.Machine is not EntityMachine || EntityRequests.ReadCall(request.Operation) is not { } call)
        {
            return new RequestRefusal(ResponseOutcome.BadRequest, "the call is malformed, or the group holds no entities");
        }

        if (replica.Role != LineRole.Leader)
        {
            return replica.IsHalted ? new RequestRefusal(ResponseOutcome.Unavailable, replica.HaltReason ?? "the replica is halted") : ReplicaRequests.LeaderKnownTo(replica);
        }

        Activation? activation = _activations.GetValueOrDefault(call.Key);
        if (call.Release is { } hold)
        {
            activation?.Release(hold.Transaction);
            _node.Router.Respond(token, ResponseOutcome.Ok, "");
            return null;
        }

        activation ??= _activations[call.Key] = new Activation(this, call.Key);
        return activation.TryAdd(new PendingCall(call, group.Id, token, Loop.Now + TimeSpan.FromMilliseconds(request.PatienceMs)))
            ? null
            : new RequestRefusal(ResponseOutcome.Overloaded, "too many calls wait for the entity");
    }

    public byte[] EncodeSchemas() => EntityRequests.Encode(new Schemas { Rows = { Types.All.Select(type => type.Schema) } });

    public void Passivate(Activation idle) => _activations.Remove(idle.Key);

    /// <summary>Callable from any thread.</summary>
    public void OnBatchEnded(Batch batch) => _ended.Add(batch);

    /// <summary>Random, so that no version comes back after a deletion or a restore.</summary>
    public ulong NewVersion() => _node.Random.NextBits() | 1;

    /// <summary>Null unless this node believes that it leads the group.</summary>
    public ReplicaActor? ReplicaOf(GroupId group) => _node.Replicas.ActorOf(group) is { Role: LineRole.Leader, KeepsState: true } replica ? replica : null;

    /// <summary>Reads the local replica's store. Null unless this node leads the group and the store works.</summary>
    public T? ReadShard<T>(GroupId group, Func<EntityTables, T?> read)
        where T : class
    {
        _node.Loops?.Pause();
        ReplicaActor? replica = ReplicaOf(group);
        try
        {
            return replica is null ? null : read(replica.Machine<EntityMachine>().Tables);
        }
        catch (InvariantViolationException storeFailed)
        {
            replica!.Break(storeFailed);
            return null;
        }
    }

    /// <summary>Sends a commit or a linearizable query to the local replica. A commit needs no session, because its calls have receipts.</summary>
    public void AskShard(GroupId group, EntityRequest request, Action<PeerAnswer> answer)
    {
        byte[] payload = EntityRequests.Encode(request);
        (RequestKind kind, byte[] operation) = request.Commit is null
            ? (RequestKind.Read, ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Query = payload, Level = ConsistencyLevel.StrongRead }))
            : (RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = CommandKind.User, Payload = payload }));
        _shards.AskDirectly(_node.Id, group, kind, operation, ShardTimeout, answer, isCounted: false);
    }

    public void Respond(PendingCall call, CallReply reply, bool isRecorded)
    {
        reply.IsRecorded = isRecorded;
        Respond(call, EntityRequests.Encode(reply));
    }

    public void Respond(PendingCall call, PeerAnswer answer)
    {
        if (answer.IsDone)
        {
            Respond(call, answer.Result);
            return;
        }

        foreach (RequestToken token in call.Copies.Prepend(call.Token))
        {
            _node.Router.Respond(token, answer.Outcome, answer.Detail, answer.Leader, (uint)answer.RetryAfter.TotalMilliseconds, answer.Result.Span);
        }
    }

    private void Respond(PendingCall call, ReadOnlyMemory<byte> result)
    {
        _replies.Send(call.Token, result, call.Deadline);
        foreach (RequestToken copy in call.Copies)
        {
            _replies.Send(copy, result, call.Deadline);
        }
    }

    /// <summary>A refusal is news only if no caller hears it.</summary>
    public void LogFailure(PendingCall call, Exception? fault)
    {
        if (fault is not null && (fault is not RefusedException || call.IsDelivery))
        {
            HandlerFailed(_node.Logger, fault, call.Call.Key.ToStringUtf8(), call.Call.Message.Name);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Entity {Entity} failed to handle {Request}, and nothing was changed")]
    private static partial void HandlerFailed(ILogger logger, Exception fault, string entity, string request);
}
