using System.Buffers;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Copying;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>Counts the rows that each entry and query takes from the disk, in a shard with far more rows than any of them may read.</summary>
public sealed class StepCostTests
{
    private const int Entities = 12_000;
    private const int Budget = 5000;

    private readonly CountingTable _disk = new();
    private readonly TestShard _shard;

    public StepCostTests()
    {
        _shard = TestHandoff.NewShard(group: 1, KeyRange.All, new StateStore(_disk, count: 0, sizeBytes: 0));
        CommitEach(() => TestShard.Setting(TestShard.Timer("due", TestShard.Start + 60_000)));
    }

    [Fact]
    public void A_hundred_erasures_together_cost_one_step()
    {
        WithinBudget(() =>
        {
            for (int i = 0; i < 100; i++)
            {
                _shard.Commit($"t/{i}", new Outcome { Deleted = true, Erases = true });
            }
        });

        FinishJobs();
        Assert.Equal(Entities - 100, _shard.Machine.Tables.Catalog.Rows[0].Entities);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void The_many_timers_of_one_entity_go_in_steps(bool erases)
    {
        foreach (int[] names in Enumerable.Range(0, Entities).Chunk(200))
        {
            _shard.Commit("t/many", TestShard.Setting([.. names.Select(name => TestShard.Timer($"{name}", TestShard.Start + 60_000))]));
        }

        WithinBudget(() => _shard.Commit("t/many", new Outcome { Deleted = true, Erases = erases }));
        FinishJobs();
        Assert.Equal(Entities, _shard.Machine.Tables.Catalog.Rows[0].Timers);
    }

    [Fact]
    public void The_many_calls_and_dead_letters_of_an_erased_entity_are_reached_in_steps()
    {
        _shard.Policy = _shard.Policy with { MostInFlight = 500 };
        SendMany(new Send(TestShard.Call("mail")) { WantsAnswer = false, IsUnordered = true, MayBeLost = true });
        while (_shard.Plan() is [_, ..] attempts)
        {
            attempts.ForEach(attempt => _shard.End(attempt, AttemptResult.Dead("No such address.")));
        }

        SendMany(TestShard.Call("cards"));

        WithinBudget(() => _shard.Commit("t/many", new Outcome { Deleted = true, Erases = true, CancelsCalls = true }));
        Assert.Equal(0, _shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        Assert.True(_shard.Machine.IsRemoving(_shard.Machine.Erasures.Clock));
        FinishJobs();

        Assert.Equal((1, Entities), (_shard.Queue("cards").Pending, _shard.Machine.Erasures.Pending));
        Assert.Equal(Entities, _shard.Machine.ReadDead().Count(dead => dead.Reason.Contains("is erased", StringComparison.Ordinal)));

        void SendMany(Send send) =>
            Enumerable.Repeat(send, Entities).Chunk(200).ToList().ForEach(some => _shard.Commit("t/many", TestShard.Sending(some)));
    }

    [Fact]
    public void An_index_is_built_and_dropped_in_steps()
    {
        foreach (Commit commit in new Commit[] { new() { Indexes = { "name" } }, new() { DroppedIndexes = { "name" } } })
        {
            WithinBudget(() => _shard.Apply(new EntityRequest { Key = ByteString.CopyFromUtf8("t/0"), Commit = commit }));
            FinishJobs();
            Assert.Equal(commit.Indexes.Count, _shard.Machine.Tables.Catalog.Rows[0].Indexes.Count(index => index.Member == "name"));
        }
    }

    [Fact]
    public void Timers_that_are_due_together_fire_in_steps()
    {
        _shard.Now += 60_000;
        FinishJobs();
        Assert.Equal(Entities, _shard.Machine.Tables.Catalog.Rows[0].FiredTimers);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_list_passes_deleted_entities_in_steps()
    {
        CommitEach(() => new Outcome { Deleted = true, Origin = new Origin { Caller = 1, Sequence = 1, SentAt = TestShard.Start } });
        _shard.Commit("t/5000-alive", new Outcome());
        _shard.Commit("t/last", new Outcome());

        List<string> found = [];
        for (ByteString? after = ByteString.Empty; after is not null;)
        {
            var scan = new Scan { Prefix = ByteString.CopyFromUtf8("t/"), After = after, Limit = 10, TakesShortPage = true };
            var answer = new ArrayBufferWriter<byte>();
            WithinBudget(() => _shard.Machine.Query(new EntityRequest { Scan = scan }.ToByteArray(), answer));
            (List<EntityRow> rows, after) = EntityScan.Join([(KeyRange.All, ScanPage.Parser.ParseFrom(answer.WrittenSpan))], ShardingKind.Hash);
            found.AddRange(rows.Select(row => row.Key.ToStringUtf8()));
        }

        Assert.Equal(["t/5000-alive", "t/last"], found);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_split_and_a_merge_go_in_steps()
    {
        TestShard other = TestHandoff.NewShard(group: 2, range: null);

        Move(new TestHandoff(_shard, other));
        Assert.InRange(_shard.Machine.Tables.Catalog.Rows[0].Entities, Entities * 0.45, Entities * 0.55);

        Move(new TestHandoff(other, _shard, id: 2));
        Assert.Equal(Entities, _shard.Machine.Tables.Catalog.Rows[0].Timers);
    }

    [Fact]
    public void A_feed_that_a_merge_has_overfilled_is_trimmed_in_steps()
    {
        TestShard other = TestHandoff.NewShard(group: 2, range: null);
        Move(new TestHandoff(_shard, other));
        string key = Enumerable.Range(0, Entities).Select(i => $"t/{i}").First(each => other.State.Ownership!.Owns(Encoding.UTF8.GetBytes(each)));
        for (int i = 0; i < 100; i++)
        {
            Enlarge(other);
        }

        Move(new TestHandoff(other, _shard, id: 2));
        Assert.True(_shard.Machine.Tables.FeedBytes > ChangeFeed.KeptBytes);
        for (int i = 0; i < 20; i++)
        {
            WithinBudget(() => Enlarge(_shard));
        }

        Assert.InRange(_shard.Machine.Tables.FeedBytes, 0, ChangeFeed.KeptBytes);

        void Enlarge(TestShard shard)
        {
            EntityRequest request = shard.RequestOf(key, new Outcome());
            request.Commit.Outcomes[0].State = ByteString.CopyFromUtf8($"\"{new string('x', 100_000)}\"");
            shard.Apply(request);
        }
    }

    private void Move(TestHandoff handoff)
    {
        foreach (Func<bool> step in new Func<bool>[] { handoff.Offer, handoff.CopyPage })
        {
            for (bool isDone = false; !isDone;)
            {
                WithinBudget(() => isDone = step());
            }
        }

        WithinBudget(() => Assert.Equal(HandoffRefusal.None, handoff.Freeze()));
        WithinBudget(() => Assert.Equal(HandoffRefusal.None, handoff.CarryParcel()));
        WithinBudget(handoff.Release);
        FinishJobs();
    }

    private void CommitEach(Func<Outcome> outcome)
    {
        for (int i = 0; i < Entities; i++)
        {
            WithinBudget(() => _shard.Commit($"t/{i}", outcome()));
        }
    }

    private void FinishJobs()
    {
        while (_shard.Machine.NextDue <= new LogTime(_shard.Now))
        {
            WithinBudget(() => _shard.Wait(0));
        }
    }

    private void WithinBudget(Action step)
    {
        _shard.Machine.Tables.Store.WriteBatch();
        _disk.RowsRead = 0;
        step();
        Assert.InRange(_disk.RowsRead, 0, Budget);
    }
}
