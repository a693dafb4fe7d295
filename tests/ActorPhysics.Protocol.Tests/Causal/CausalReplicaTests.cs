using ActorPhysics.Core.Causal;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Protocol.Tests.Causal;

/// <summary>What the simulation does not judge: the cost of replication, and the bounds.</summary>
public sealed class CausalReplicaTests
{
    private static readonly CausalOptions Options = new() { BatchBytes = 2000, MinLogBytes = 0, MaxLogBytes = 20_000, MaxPendingBytes = 50_000, MaxDeltaBytes = 1000 };
    private static readonly CausalSpaceRecord Space = new(new SpaceId(1), "carts", 3, 1, [new(1), new(2), new(3)], []);

    private readonly CausalReplica[] _replicas = [.. Space.Members.Select(node => new CausalReplica(node, node.Value, node.Value, Space, new CausalHistory(new CrdtStore()), Options))];
    private readonly List<CausalEffect> _effects = [];
    private Func<ulong, CausalEffect.Send, bool> _isLost = (_, _) => false;
    private MonotonicTime _now;

    public CausalReplicaTests() => Run(ticks: 10);

    private IEnumerable<SyncRequest> Syncs => _effects.OfType<CausalEffect.Send>().Select(send => send.Sync);

    [Fact]
    public void Updates_share_writes_and_reach_each_peer_once()
    {
        for (int i = 0; i < 10; i++)
        {
            Update(0, CrdtUpdate.Increment("likes"));
        }

        Run(ticks: 20);

        Assert.Equal([10, 10, 10], _effects.OfType<CausalEffect.Append>().Select(append => append.Events.Count));
        Assert.Equal([10, 10], Syncs.Select(sync => sync.Events.Count).Where(count => count > 0));
    }

    [Fact]
    public void A_third_member_relays_across_a_broken_link()
    {
        _isLost = (from, send) => from + send.To.Value == 4;
        Update(0, CrdtUpdate.Increment("likes"));
        Run(ticks: 30);

        Assert.Equal(1, _replicas[2].Durable.Count);
    }

    [Fact]
    public void An_absent_member_does_not_grow_the_log_and_its_state_transfer_resumes()
    {
        _isLost = (from, send) => from == 3 || send.To.Value == 3;
        for (int i = 0; i < 100; i++)
        {
            Update(0, CrdtUpdate.Put($"key{i}", new byte[500]));
            Run(ticks: 1);
        }

        Assert.InRange(_replicas[0].History.Log.Bytes, Options.MaxLogBytes / 2, Options.MaxLogBytes);
        Assert.Equal((new NodeId(3), 100, false), Assert.Single(_replicas[0].Laggards));

        int messages = 0;
        _isLost = (from, send) => send.To.Value == 3 && (from == 2 || ++messages % 5 == 0);
        Run(ticks: 100);

        int[] parts = [.. Syncs.Select(sync => sync.Part?.Content.Store.Length ?? 0)];
        Assert.Equal(100, _replicas[2].History.Store.KeyCount);
        Assert.Equal((Options.BatchBytes, _replicas[0].History.Capture().Store.Length), (parts.Max(), parts.Sum()));
    }

    [Fact]
    public void An_event_is_not_stable_while_a_concurrent_one_is_under_way()
    {
        _isLost = (from, _) => from == 3;
        Update(2, CrdtUpdate.Increment("likes"));
        Update(0, CrdtUpdate.Increment("likes"));
        Run(ticks: 20);
        Assert.Equal((2, 0), (_replicas[2].Durable.Count, _replicas[0].Stability!.Stable.Count));

        _isLost = (_, _) => false;
        Run(ticks: 20);
        Assert.Equal(2, _replicas[0].Stability!.Stable.Count);
    }

    [Fact]
    public void Adding_and_removing_leaves_nothing_behind()
    {
        for (int i = 0; i < 500; i++)
        {
            Update(i % 3, CrdtUpdate.Add("set", $"element{i}"));
            Run(ticks: 1);
            Update((i + 1) % 3, CrdtUpdate.Remove("set", $"element{i}"));
        }

        Run(ticks: 20);

        Assert.All(_replicas, replica => Assert.Equal((1000, 0), (replica.Durable.Count, replica.History.Log.Count)));
        Assert.All(_replicas, replica => Assert.InRange(replica.History.Capture().Store.Length, 1, 200));
    }

    [Fact]
    public void Updates_that_are_too_large_or_too_many_are_refused_and_change_nothing()
    {
        for (int i = 0; i < 100; i++)
        {
            Update(0, CrdtUpdate.Put("key", new byte[i == 0 ? 1001 : 500]));
        }

        Run(ticks: 1);

        Assert.Equal([CausalRefusal.TooLarge, CausalRefusal.Overloaded], _effects.OfType<CausalEffect.Refuse>().Select(refuse => refuse.Kind).Distinct());
        Assert.Equal(_effects.OfType<CausalEffect.Reply>().Count(), _replicas[0].History.Seen.Count);
    }

    private void Update(int replica, CrdtUpdate update) => _replicas[replica].Call(new CausalCall(default, update.Encode(), 1, [], MonotonicTime.Never, default));

    private void Run(int ticks)
    {
        for (; ticks > 0; ticks--)
        {
            _now += Options.Heartbeat / 4;
            Array.ForEach(_replicas, replica => replica.Tick(_now));
            for (int busy = 1; busy > 0;)
            {
                busy = _replicas.Count(RunOneEffect);
            }
        }
    }

    private bool RunOneEffect(CausalReplica replica)
    {
        replica.Flush(_now);
        var self = new NodeId(replica.Origin);
        switch (replica.Effects.TryDequeue(out CausalEffect? effect) ? effect : null)
        {
            case null:
                return false;
            case CausalEffect.Send send when _isLost(self.Value, send):
                replica.Acknowledged(_now, send.To, null);
                return true;
            case CausalEffect.Send send:
                _replicas[send.To.Value - 1].Receive(_now, new RequestToken(self.Value, 0), self, send.Sync);
                break;
            case CausalEffect.Acknowledge answer:
                _replicas[answer.Request.Source - 1].Acknowledged(_now, self, answer.Ack);
                break;
            case CausalEffect.Append or CausalEffect.Checkpoint:
                replica.Persisted();
                break;
            default:
                break;
        }

        _effects.Add(effect!);
        return true;
    }
}
