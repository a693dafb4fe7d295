using System.Runtime.CompilerServices;
using System.Text;
using ActorPhysics.Actors.Outbox;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Scheduling;
using ActorPhysics.Entities.Types;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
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
    private static readonly TimeSpan ShardTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ClientPresence = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ByteString, Activation> _activations = [];
    private readonly ConditionalWeakTable<ReplicaActor, ShardScheduler> _schedulers = [];
    private readonly HashSet<EntityType> _distrusted = [];
    private readonly NodeCore _node;
    private readonly NodeRequests _shards;
    private readonly ReplySender _replies;
    private readonly LoopQueue<Batch> _ended;
    private readonly LoopQueue<Action> _reads;
    private MonotonicTime _hasClientsUntil;

    /// <param name="caller">Delivers timers, messages and answers.</param>
    /// <param name="runHandlers">Runs user code later, off the loop. It may block.</param>
    public EntityRuntime(NodeCore node, IServiceProvider? services, EntityCaller caller, Action<Action> runHandlers)
    {
        _node = node;
        Types = EntityTypes.Of(node.Machines);
        Services = new HandlerServices(services, node.Clock) { Flows = FlowHost.For(caller.Runtime, Types, node.Logger) };
        RunHandlers = runHandlers;
        States = new StateCache(node.Options.Store.ActiveStateBytes);
        Deliverer = new EntityDeliverer(caller);
        (_shards, _replies) = (new NodeRequests(node), new ReplySender(node));
        _ended = new LoopQueue<Batch>(node.Loop, static batch => batch.Owner.OnBatchEnded(batch));
        _reads = new LoopQueue<Action>(node.Loop, static read => read());
        var host = new OutboxHost(node.Id, node.Requests, new EntityEffects(node, caller)) { Failures = node.Failures };
        Outboxes = new OutboxDesk(node.Loop, new Supervisor(node), node.Policies, host, node.Random);
        new StateSweep(node, this).Start();
    }

    public OutboxDesk Outboxes { get; }
    public EntityDeliverer Deliverer { get; }

    /// <summary>Whether a client has called one of this node's entities just now.</summary>
    public bool HasClients => Loop.Now < _hasClientsUntil;

    public EntityTypes Types { get; }
    public StateCache States { get; }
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

        if (call.Origin is not { Caller: 0 })
        {
            _hasClientsUntil = Loop.Now + ClientPresence;
        }

        activation ??= _activations[call.Key] = new Activation(this, call.Key);
        return activation.TryAdd(new PendingCall(call, group.Id, token, Loop.Now + TimeSpan.FromMilliseconds(request.PatienceMs)))
            ? null
            : new RequestRefusal(ResponseOutcome.Overloaded, "too many calls wait for the entity");
    }

    public void OnReplicaMoved(ReplicaActor replica)
    {
        if (!_schedulers.TryGetValue(replica, out ShardScheduler? scheduler))
        {
            scheduler = new ShardScheduler(_node, this, replica);
            _schedulers.Add(replica, scheduler);
        }

        scheduler.OnReplicaMoved();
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

    /// <summary>
    /// Reads the local replica's items for a handler. The page has no version if this node no longer leads. Callable from any thread.
    /// </summary>
    public Task<ItemPage> ReadItemsAsync(GroupId group, ByteString entity, ReadItems read)
    {
        var page = new TaskCompletionSource<ItemPage>();
        _reads.Add(() =>
        {
            ItemPage found = ReadShard(group, tables => ItemRows.Read(tables, entity.Span, read)) ?? new ItemPage();
            RunHandlers(() => page.SetResult(found));
        });
        return page.Task;
    }

    /// <summary>Sends a commit or a linearizable query to the local replica. A commit needs no session, because its calls have receipts.</summary>
    public void AskShard(GroupId group, EntityRequest request, Action<PeerAnswer> answer)
    {
        byte[] payload = EntityRequests.Encode(request);
        if (request.Commit is not null)
        {
            TellShard(group, CommandKind.User, payload, answer);
            return;
        }

        byte[] read = ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new() { Query = payload, Level = ConsistencyLevel.StrongRead });
        _shards.AskDirectly(_node.Id, group, RequestKind.Read, read, ShardTimeout, answer, isCounted: false);
    }

    /// <summary>Sends a command to the local replica.</summary>
    public void TellShard(GroupId group, CommandKind kind, byte[] payload, Action<PeerAnswer> answer)
    {
        byte[] command = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new() { Kind = kind, Payload = payload });
        _shards.AskDirectly(_node.Id, group, RequestKind.Command, command, ShardTimeout, answer, isCounted: false);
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

    /// <summary>A refusal is news only if no caller hears it. Timers and messages are retried, so their failures are summarized.</summary>
    public void LogFailure(PendingCall call, Exception? fault)
    {
        if (fault is not null && call.IsDelivery)
        {
            string type = Encoding.UTF8.GetString(EntityRequests.TypeOf(call.Call.Key.Span));
            string detail = $"Entity {call.Call.Key.ToStringUtf8()} failed to handle {call.Call.Message.Name}, and nothing was changed";
            _node.Failures.Report($"The handler of {call.Call.Message.Name} in '{type}'", fault.GetType().Name, detail, fault);
        }
        else if (fault is not (null or RefusedException))
        {
            HandlerFailed(_node.Logger, fault, call.Call.Key.ToStringUtf8(), call.Call.Message.Name);
        }
    }

    /// <summary>Logs once that a type has lost the quick way.</summary>
    public void LogDistrust(EntityType? type)
    {
        if (type is { Graph.IsDistrusted: true } && _distrusted.Add(type))
        {
            CopiesDiffer(_node.Logger, type.Name);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A copy of a state of '{Type}' differed from its stored form, so these states are now decoded for every call. Please report this")]
    private static partial void CopiesDiffer(ILogger logger, string type);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Entity {Entity} failed to handle {Request}, and nothing was changed")]
    private static partial void HandlerFailed(ILogger logger, Exception fault, string entity, string request);
}
