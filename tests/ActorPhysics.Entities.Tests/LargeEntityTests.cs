using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Transit;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests;

/// <summary>One entity has more rows than a step may read, while it expires or while a split hides it.</summary>
public sealed class LargeEntityTests
{
    private const int Rows = 4000;
    private const int Budget = 2500;

    private static readonly string Large = KeyThat(leaves: true);
    private static readonly string Small = KeyThat(leaves: false);

    private readonly TestShard _shard = TestHandoff.NewShard(group: 1, KeyRange.All);

    private StateStore Store => _shard.Machine.Tables.Store;

    [Fact]
    public void An_expiry_looks_through_the_timers_in_steps_and_waits_for_the_last()
    {
        Fill(i => Setting(Timer($"{i}", Start + 60_000)));
        _shard.Commit(Large, Setting(Timer("", Start + 10), Timer("release", Start + 10)));
        _shard.Wait(100);
        Store.RowsRead = 0;

        Attempt release = Assert.Single(_shard.Plan(CheckBudget));
        Assert.Equal("release", release.Item.Call.Origin.Timer);
        _shard.End(release, AttemptResult.Dead("no"));
        _shard.Wait(100);
        Assert.Empty(_shard.Plan(CheckBudget));

        _shard.ChangeDead(DeadLetterAction.Drop);
        Assert.Equal("", Assert.Single(_shard.Plan(CheckBudget)).Item.Call.Origin.Timer);
    }

    [Fact]
    public void The_feed_passes_hidden_events_in_steps()
    {
        Fill(_ => new Outcome { Events = { new Message { Name = "Noted" } } });
        _shard.Commit(Small, new Outcome { Events = { new Message { Name = "Noted" } } });
        Hide();

        List<string> found = [];
        var read = new ReadFeed { Tag = ByteString.CopyFromUtf8("t/"), AfterGroup = ulong.MaxValue, TakesShortPage = true };
        read.ThroughClock = _shard.Machine.Tables.Clock;
        do
        {
            StreamReply page = EventRows.ReadFeed(_shard.Machine.Tables, read);
            CheckBudget();
            found.AddRange(page.Entries.Select(entry => entry.Stream.ToStringUtf8()));
            read.AfterClock = page.PassedClock;
        }
        while (read.AfterClock != 0);

        Assert.Equal([Small], found);
    }

    [Fact]
    public void The_scheduler_passes_hidden_calls_in_steps()
    {
        Fill(_ => Sending(new Send(Call("mail")) { IsUnordered = true }));
        _shard.Commit(Small, Sending(Call("mail")));
        Hide();

        Assert.Equal([Small], Enumerable.Range(0, 10).SelectMany(_ => _shard.Plan(CheckBudget)).Select(OwnerOf));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Timers_fire_around_hidden_ones_in_steps(int spacingMs)
    {
        Fill(i => Setting(Timer($"{i}", Start + 1000 + (ulong)(i * spacingMs))));
        _shard.Commit(Small, Setting(Timer("before", Start + 1), Timer("after", Start + 1000 + Rows)));
        Hide();

        while (_shard.Now <= Start + 1000 + Rows)
        {
            _shard.Wait(100);
            CheckBudget();
            _shard.Queue(OwedQueues.Timers);
            CheckBudget();
        }

        Assert.Equal(2, _shard.Machine.Tables.Catalog.Rows[0].FiredTimers);
    }

    [Fact]
    public void A_scan_jumps_over_the_rows_of_hidden_entities_and_over_no_other()
    {
        var disk = new CountingTable();
        var store = new StateStore(disk, count: 0, sizeBytes: 0);
        byte[][] keys = [.. from entity in Enumerable.Range(0, 20)
                            from row in Enumerable.Range(0, 13 * entity)
                            select Encoding.UTF8.GetBytes($"tt/{entity}\0{row}")];
        keys.Where((_, i) => i % 3 != 0).ToList().ForEach(key => store.Put(key, []));
        store.WriteBatch();
        keys.Where((_, i) => i % 2 != 0).ToList().ForEach(key => store.Put(key, []));
        List<string> all = KeysIn(store);

        store.Hidden = new(EntityLayout.Instance, TestHandoff.Upper, IsWholeShard: false);
        store.RowsRead = 0;

        Assert.Equal(all.Where(key => !store.Hidden.Contains(Encoding.UTF8.GetBytes(key))), KeysIn(store));
        Assert.InRange(store.RowsRead, 1, all.Count - 100);
    }

    private static List<string> KeysIn(StateStore store)
    {
        List<string> keys = [];
        for (StoreCursor row = store.Scan("t"u8); row.MoveNext();)
        {
            keys.Add(Encoding.UTF8.GetString(row.Key));
        }

        return keys;
    }

    private static string KeyThat(bool leaves) => Enumerable.Range(0, 100).Select(i => $"t/{i}")
        .First(key => TestHandoff.Upper.Contains(ShardingKind.Hash, Encoding.UTF8.GetBytes(key)) == leaves);

    private void Fill(Func<int, Outcome> row)
    {
        foreach (Outcome[] some in Enumerable.Range(0, Rows).Select(row).Chunk(200))
        {
            var joined = new Outcome();
            Array.ForEach(some, joined.MergeFrom);
            _shard.Commit(Large, joined);
        }
    }

    private void Hide()
    {
        var handoff = new TestHandoff(_shard, TestHandoff.NewShard(group: 2, range: null));
        while (!handoff.Offer())
        {
            _shard.Wait(0);
        }

        Assert.Equal(HandoffRefusal.None, handoff.Freeze());
        Store.RowsRead = 0;
    }

    private void CheckBudget()
    {
        Assert.InRange(Store.RowsRead, 0, Budget);
        Store.RowsRead = 0;
    }
}
