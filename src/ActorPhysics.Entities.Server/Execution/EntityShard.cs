using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Progress;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>The activations beside one replica of a shard. An entity has one only while calls wait for it. Used on the replica's loop.</summary>
internal sealed class EntityShard(EntityRuntime runtime, HostedGroup group)
{
    // It outlasts the pause between two attempts of a holder.
    private static readonly TimeSpan HoldMemory = TimeSpan.FromSeconds(2);

    private readonly Dictionary<ByteString, Activation> _activations = [];
    private readonly LoopQueue<Batch> _ended = new(group.Loop, static batch => batch.Owner.OnBatchEnded(batch));
    private readonly LoopQueue<Action> _posted = new(group.Loop, static work => work());
    private readonly DeliveryWindow _deliveries = new();
    private MonotonicTime _holdsUntil;

    public EntityRuntime Runtime => runtime;

    public ShardProgress Progress => field ??= new ShardProgress(this, group);

    public IEventLoop Loop => group.Loop;

    /// <summary>Whether a hold has lately insisted.</summary>
    public bool HasHolds => Loop.Now < _holdsUntil;

    /// <summary>The replica, or null unless it believes that it leads.</summary>
    public ReplicaActor? Leader => group.Actor is { Role: LineRole.Leader, KeepsState: true } replica ? replica : null;

    public RequestRefusal? Accept(in ClientRequest request, RequestToken token)
    {
        ReplicaActor replica = group.Actor!;
        if (replica.Engine.State.Machine is not EntityMachine || EntityRequests.ReadCall(request.Operation) is not { } call)
        {
            return new RequestRefusal(ResponseOutcome.BadRequest, "the call is malformed, or the group holds no entities");
        }

        if (replica.Role != LineRole.Leader)
        {
            return replica.IsHalted
                ? new RequestRefusal(ResponseOutcome.Unavailable, replica.HaltReason ?? "the replica is halted")
                : ReplicaRequests.LeaderKnownTo(replica);
        }

        if (call.HasAttemptReports)
        {
            return ReportHandler.Accept(this, group, call, token);
        }

        Activation? activation = _activations.GetValueOrDefault(call.Key);
        if (call.Release is { } hold)
        {
            activation?.Release(hold.Transaction);
            group.Node.Router.Respond(token, ResponseOutcome.Ok, "");
            return null;
        }

        // A client of release 0.6.0 would run the handlers without the tenants' filter.
        if (call.Load is { RunsOnNodes: false }
            && (group.Node.Options.Entities.HandlersOnNodesOnly || runtime.Caller.Tenants.KeepsApart))
        {
            return new RequestRefusal(ResponseOutcome.Refused, EntityCopy.HandlersMustRunOnNodes);
        }

        var pending = new PendingCall(call, token, Loop.Now + TimeSpan.FromMilliseconds(request.PatienceMs)) { Arrival = Loop.Now };
        if (pending.IsOfClient)
        {
            group.Node.ClientPressure.OnCall(pending.Arrival);
        }
        else if (call.Repair is not null)
        {
            group.Node.ClientPressure.OnRepair(token.Source, pending.Arrival);
        }

        if (call.Trial is not null)
        {
            new TrialRun(this, pending, replica.Engine.State.MachineVersion, WaitEndsOf(call.Key)).Start();
            return null;
        }

        if (call.Load is { Insists: true, DurationMs: var holdMs })
        {
            _holdsUntil = MonotonicTime.Max(_holdsUntil, Loop.Now
                + TimeSpan.FromMilliseconds(Math.Min(holdMs, Activation.LongestHoldMs)) + HoldMemory);
        }

        if (call.Load is { PassesQueue: true } load && activation?.FindRival(load) is null
            && !FirstRaise.IsLacking(replica))
        {
            bool mayBeStale = replica.Prefetcher is null;
            EntityLoads.Read(this, replica, call.Key, mayBeStale, row => runtime.Replies.Respond(pending, row));
            return null;
        }

        activation ??= _activations[call.Key] = new Activation(this, call.Key);
        return activation.TryAdd(pending) ? null : new RequestRefusal(ResponseOutcome.Overloaded, "too many calls wait for the entity");
    }

    /// <summary>Hands an entity a call that needs no request. Callable from any thread.</summary>
    public void Deliver(EntityCall call, TimeSpan timeout, IReplyTarget target) => Post(() =>
    {
        Activation activation = _activations.GetValueOrDefault(call.Key) ?? (_activations[call.Key] = new Activation(this, call.Key));
        if (!activation.TryAdd(new PendingCall(call, token: default, Loop.Now + timeout) { Arrival = Loop.Now, Target = target }))
        {
            target.OnFailure(PeerAnswer.Failed(ResponseOutcome.Overloaded, "too many calls wait for the entity"));
        }
    });

    public void Passivate(Activation idle) => _activations.Remove(idle.Key);

    /// <summary>Callable from any thread.</summary>
    public void OnBatchEnded(Batch batch) => _ended.Add(batch);

    /// <summary>Runs work on the loop. Callable from any thread.</summary>
    public void Post(Action work) => _posted.Add(work);

    /// <summary>Hands the replica a commit or a linearizable query. A commit needs no session, because its calls have receipts.</summary>
    public void Ask(EntityRequest request, Action<PeerAnswer> answer)
    {
        if (request.Commit is not null)
        {
            group.Local.Command(CommandKind.User, EntityRequests.Encode(request), answer);
        }
        else
        {
            group.Local.Query(EntityRequests.Encode(request), answer);
        }
    }

    /// <summary>As <see cref="Ask"/>, for a large commit that no client waits for.</summary>
    public void AskInTurn(EntityRequest request, int rows, Action<PeerAnswer> answer)
    {
        if (!_deliveries.TryAdd(rows, Commit))
        {
            answer(PeerAnswer.Failed(ResponseOutcome.Overloaded, "the shard is busy with the large outcomes of other timers and messages"));
        }

        void Commit(Action ended) => Ask(request, result =>
        {
            ended();
            answer(result);
        });
    }

    /// <summary>Adds a read to the group's traffic that has not passed through <see cref="Ask"/>.</summary>
    public void CountRead() => GroupLoop.TellNode(group.Traffic, static traffic => traffic.Reads++);

    /// <summary>Null unless the entity is a process.</summary>
    public WaitEnds? WaitEndsOf(ByteString key) => runtime.Types.Find(key.Span) is { IsProcess: true } ? ReadWaitEnds(key) : null;

    public WaitEnds? ReadWaitEnds(ByteString process) => Read(tables =>
    {
        WaitEnds ends = StepsFeature.Read(tables, process);
        ends.RewoundAt = RewindsFeature.RewoundAt(tables, Leader!.Outbox.Paused, process.Span);
        return ends;
    });

    /// <summary>Reads the replica's store. Null unless it leads and the store works.</summary>
    public T? Read<T>(Func<EntityTables, T?> read)
        where T : class
    {
        ReplicaActor? replica = Leader;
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

    /// <summary>Has what <paramref name="read"/> needs brought into memory first, if the disk is slow. Otherwise it goes on at once.</summary>
    /// <param name="home">The caller's loop, on which <paramref name="then"/> runs.</param>
    public void AfterPrefetch(Action<EntityTables> read, IEventLoop home, Action then)
    {
        if (Leader?.Prefetcher is { } prefetcher)
        {
            prefetcher.Run(fork => read(((EntityMachine)fork).Tables), home, then);
        }
        else
        {
            then();
        }
    }

    /// <summary>
    /// Each handler of a process begins with one item. It is read now, which saves a turn of the loop.
    /// On a slow disk it is prefetched like any other.
    /// </summary>
    public EntityItems ItemsOf(EntityTables tables, ByteString entity, EntityRow row)
    {
        CollectionRow? steps = row.Collections.FirstOrDefault(static each => each.Name == StepItems.Main);
        if (steps is null || Leader?.Prefetcher is not null)
        {
            return EntityItems.Of(row, read => ReadItemsAsync(entity, read));
        }

        var first = new ReadItems { Collection = steps.Id, From = ByteString.CopyFromUtf8(StepItems.ProcessKey) };
        Task<ItemPage> page = Task.FromResult(ItemRows.Read(tables, entity.Span, first));
        return EntityItems.Of(row, read => read.Equals(first) ? page : ReadItemsAsync(entity, read));
    }

    /// <summary>Reads items for a handler. The page has no version if the replica no longer leads. Callable from any thread.</summary>
    private Task<ItemPage> ReadItemsAsync(ByteString entity, ReadItems read)
    {
        var page = new TaskCompletionSource<ItemPage>();
        Post(() => AfterPrefetch(tables => ItemRows.Read(tables, entity.Span, read), Loop, Answer));
        return page.Task;

        void Answer()
        {
            ItemPage found = Read(tables => ItemRows.Read(tables, entity.Span, read)) ?? new ItemPage();
            runtime.RunHandlers(() => page.SetResult(found));
        }
    }
}
