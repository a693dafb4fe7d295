using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Replicas.Tests.Replicas;

/// <summary>A sole voter with 100 puts, which are several times its cache.</summary>
public sealed class LogPagerTests
{
    private const int CacheBytes = 4_000;
    private static readonly LogIndex Old = new(5);
    private static readonly RequestToken Request = new(1, 1_000);

    private readonly LogCache _cache = new(CacheBytes, new ReplicaWorld(voters: 1));
    private readonly ReplicaWorld _world;

    public LogPagerTests() => _world = Written();

    [Fact]
    public void An_idle_replica_makes_room_for_a_busy_one_and_a_stopped_one_returns_its_share()
    {
        Assert.InRange(_world.Actor.Engine.Log.CachedBytes, CacheBytes / 2, CacheBytes);

        ReplicaWorld busy = Written();
        _world.Loop.RunUntilIdle();

        Assert.InRange(_world.Actor.Engine.Log.CachedBytes, 0, CacheBytes / 2);
        Assert.InRange(_cache.UsedBytes, 1, CacheBytes);
        _world.Actor.Stop();
        Assert.Equal(busy.Actor.Engine.Log.CachedBytes, _cache.UsedBytes);
    }

    [Fact]
    public void A_history_request_gets_an_evicted_entry_once_the_journal_answers_again()
    {
        _world.Journal.OnRead = _ => throw new JournalUnavailableException("the database restarts");
        AskForOldEntry();
        Assert.Empty(_world.ServedReads);

        _world.Journal.OnRead = records => records;
        _world.Loop.Advance(TimeSpan.FromSeconds(1));
        _world.Loop.RunUntilIdle();

        Assert.StartsWith("1 command,", ReplicaHistory.Decode(_world.Results[Request.Request])?.Entry?.Content, StringComparison.Ordinal);
        Assert.True(_world.Actor.Engine.Log.NeedsLoad(Old));
    }

    [Fact]
    public void A_damaged_page_stops_the_replica()
    {
        _world.Journal.OnRead = records => records[..^1];

        AskForOldEntry();

        Assert.True(_world.Actor.IsStopped);
        Assert.Equal(Request, Assert.Single(_world.RefusedRequests).Request);
    }

    private void AskForOldEntry()
    {
        _world.Actor.Pager!.AnswerHistory(Request, Old);
        _world.Loop.RunUntilIdle();
    }

    private ReplicaWorld Written()
    {
        var world = new ReplicaWorld(voters: 1, cache: _cache);
        world.Elect();
        for (ulong request = 1; request <= 100; request++)
        {
            Assert.True(world.OfferPut(request, $"key-{request}"));
            world.Commit();
        }

        return world;
    }
}
