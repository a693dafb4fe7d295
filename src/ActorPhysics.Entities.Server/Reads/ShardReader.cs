using ActorPhysics.Core;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>
/// Serves the local reads of one replica. Invariant: a handler gets a state only after the replica has applied the frontier of a read certificate
/// that was asked for after the call began. Public members are callable from any thread, and the others run on the replica's loop.
/// </summary>
internal sealed class ShardReader(EntityRuntime runtime, HostedGroup group, ReplicaActor replica) : ILoopWork
{
    // A log whose time is further ahead of this node's clock leaves the handlers to the leader.
    private const ulong MaxClockLeadMs = 1000;

    private readonly LoopQueue<Action> _posted = new(group.Loop, static work => work());
    private readonly Lock _gate = new();
    private List<LocalCall> _arrived = [];

    public ReplicaActor Replica => replica;

    public ReplicaLag Lag { get; } = new(group, replica, LocalReadWaiter.PatienceOf(runtime.Caller));

    public ReadQueues Queues { get; } = new(runtime);

    /// <summary>Only a hint.</summary>
    public bool Leads { get; set; }

    private bool HasState => group.Actor == replica && replica is { IsStopped: false, KeepsState: true, Engine.Halt: null };

    private EntityTables Tables => replica.Machine<EntityMachine>().Tables;

    /// <param name="end">Gets null unless the query was answered.</param>
    public void Query(byte[] query, KeyRange? scope, Action<PeerAnswer?> end) => _posted.Add(() =>
    {
        group.Node.Waits.OnRequest(group.Loop);
        if (group.Node.ClientPressure.CountsReadsOf(requester: 0, group.Loop.Now) && EntityEnvelope.IsLoad(query))
        {
            group.Node.ClientPressure.OnAnswer(TimeSpan.Zero, group.Loop.Now);
        }

        if (!HasState || !Lag.KeepsUp() || !TryAfterPrefetch(query, Ask))
        {
            end(null);
        }

        void Ask() => group.Local.Query(query, answer => end(answer.IsDone ? answer : null), scope);
    });

    /// <summary>A replica has a prefetcher while its disk is too slow to be read on the loop.</summary>
    public void Peek(EntityRequest query, Action<byte[]?> end) =>
        _posted.Add(() => end(HasState && replica.Prefetcher is null ? ReplicaPeeks.TryRead(replica, query) : null));

    public void Count(bool isCall, bool isServed) => runtime.Readers.Count(isCall, isOnFollower: !Leads, isServed);

    public void Add(LocalCall call)
    {
        lock (_gate)
        {
            _arrived.Add(call);
            if (_arrived.Count > 1)
            {
                return;
            }
        }

        group.Loop.Post(this);
    }

    void ILoopWork.RunOnLoop()
    {
        List<LocalCall> calls;
        lock (_gate)
        {
            calls = _arrived;
            _arrived = [];
        }

        if (!HasState || !Lag.KeepsUp())
        {
            calls.ForEach(static call => call.End(null));
        }
        else if (replica.Prefetcher is null)
        {
            Confirm(calls);
        }
        else
        {
            calls.ForEach(ConfirmAfterPrefetch);
        }
    }

    private void ConfirmAfterPrefetch(LocalCall call)
    {
        if (!TryAfterPrefetch(EntityRequests.Encode(new EntityRequest { Key = call.Key, Load = true }), () => Confirm([call])))
        {
            call.End(null);
        }
    }

    private bool TryAfterPrefetch(byte[] query, Action then)
    {
        if (replica.Prefetcher is { } prefetcher)
        {
            return prefetcher.TryRunQuery(query, then);
        }

        then();
        return true;
    }

    private void Confirm(List<LocalCall> calls)
    {
        DateTimeOffset asked = runtime.Services.Time.GetUtcNow();
        group.Local.Query([], answer => OnConfirmed(calls, asked, answer), reads: (uint)calls.Count);
    }

    private void OnConfirmed(List<LocalCall> calls, DateTimeOffset asked, PeerAnswer answer)
    {
        // The state may have been rebuilt from a snapshot since the answer.
        bool isFresh = answer.IsDone && HasState && replica.Engine.State.Applied.Index >= answer.Frontier.Index;
        DateTimeOffset? now = isFresh ? TimeOfState(asked) : null;
        group.Node.ClientPressure.OnAnswer(calls[0].Age, group.Loop.Now);
        foreach (LocalCall call in calls)
        {
            if (now is null || !TryLoad(call, now.Value) || !Queues.TryAdd(call))
            {
                call.End(null);
            }
        }
    }

    /// <summary>A time at which the applied state was current. A process judges its waits by it.</summary>
    private DateTimeOffset? TimeOfState(DateTimeOffset asked)
    {
        ulong loggedMs = replica.Engine.State.Time.UnixMilliseconds;
        ulong askedMs = (ulong)asked.ToUnixTimeMilliseconds();
        if (loggedMs > askedMs + MaxClockLeadMs)
        {
            return null;
        }

        return loggedMs > askedMs ? DateTimeOffset.FromUnixTimeMilliseconds((long)loggedMs) : asked;
    }

    private bool IsReadable(ByteString key) => HasState && replica.Engine.State.Queries.IsReadable(key.Span);

    private bool TryLoad(LocalCall call, DateTimeOffset now)
    {
        try
        {
            if (!IsReadable(call.Key))
            {
                return false;
            }

            EntityRow head = Tables.Rows.ReadHead(call.Key.Span);
            StoredState state = runtime.States.Load(Tables, call.Key, head);
            state = head.Collections.Count == 0 ? state : state with { Items = ItemsOf(call.Key, head) };
            WaitEnds? ends = call.Type.IsProcess ? StepsFeature.Read(Tables, call.Key) : null;
            call.OnConfirmed(new LocalCall.Basis(head.Version, state, now, ends));
            return true;
        }
        catch (InvariantViolationException storeFailed)
        {
            replica.Break(storeFailed);
            return false;
        }
    }

    private EntityItems ItemsOf(ByteString key, EntityRow head) => EntityItems.Of(head, read => ReadItemsAsync(key, read));

    /// <summary>Called by a handler. A page without a version fails its run.</summary>
    private Task<ItemPage> ReadItemsAsync(ByteString key, ReadItems read)
    {
        var page = new TaskCompletionSource<ItemPage>();
        _posted.Add(() =>
        {
            if (!TryAfterPrefetch(EntityRequests.Encode(new EntityRequest { Key = key, Items = read }), () => Answer(Read())))
            {
                Answer(null);
            }
        });
        return page.Task;

        ItemPage? Read() => replica.ReadState(_ => IsReadable(key) ? ItemRows.Read(Tables, key.Span, read) : null);

        void Answer(ItemPage? found) => runtime.RunHandlers(() => page.SetResult(found ?? new ItemPage()));
    }
}
