using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Nodes.Replicas.StateMachines.Copying;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using PagePiece = ActorPhysics.Wire.Protos.PagePiece;

namespace ActorPhysics.Entities.Tests.Copying;

/// <summary>Splits and merges shards that change all the while. A row's entity is told by its bytes, and not by the machine's own code.</summary>
public sealed partial class CopyTests
{
    private const int Entities = 60;

    private static readonly int FirstSeed = int.Parse(Environment.GetEnvironmentVariable("ACTORPHYSICS_SEED") ?? "1", CultureInfo.InvariantCulture);

    private Random _random = new(FirstSeed);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Rows_and_counts_survive_a_split_and_a_merge_with_restarts_lagging_replicas_and_repeated_pieces()
    {
        for (int seed = FirstSeed; seed - FirstSeed < 12; seed++)
        {
            _random = new Random(seed);
            TestHandoff split = NewSplit();
            MoveUnderFaults(split);
            MoveUnderFaults(new TestHandoff(split.Taker, split.Giver, id: 2) { StepRows = 32, PieceBytes = 2000 });
        }
    }

    [Fact]
    public void Nothing_is_handed_out_before_the_count_or_taken_in_before_the_last_change()
    {
        TestHandoff split = NewSplit();
        Assert.False(split.Offer());
        Assert.Equal(HandoffRefusal.Busy, split.Freeze());
        Until(split.Offer);
        Until(split.CopyPage);
        Change(split.Giver, times: 20);

        Assert.Equal(HandoffRefusal.None, split.Freeze());
        Assert.Equal(HandoffRefusal.RowsMissing, split.CarryParcel());
        Assert.Empty(RowsOf(split.Taker.Machine));
    }

    [Fact]
    public void A_giver_that_was_recovered_from_an_earlier_state_has_its_rows_copied_again()
    {
        TestHandoff split = NewSplit();
        Until(split.Offer);
        TestShard survivor = split.Giver.Restore(incarnation: 8);
        Change(split.Giver, times: 20);
        Until(split.CopyPage);

        split.Giver = survivor;
        Change(survivor, times: 60);
        Finish(split);
    }

    [Fact]
    public void A_copy_that_nobody_continues_does_not_keep_the_space_from_splitting()
    {
        TestHandoff split = NewSplit();
        Until(split.Offer);
        Until(split.CopyPage);

        Assert.All([split.Giver, split.Taker], shard => Assert.False(shard.Restore(incarnation: 8).State.Rows!.IsInTransit));
    }

    [Fact]
    public void A_parcel_with_rows_replaces_those_that_were_copied()
    {
        TestHandoff split = NewSplit(changes: 30);
        TestShard survivor = split.Giver.Restore(incarnation: 8);
        Until(split.Offer);
        Change(split.Giver, times: 20);
        Until(split.CopyPage);

        split.Giver = survivor;
        Finish(split, copies: false);
    }

    [Fact]
    public void A_stalled_copy_costs_the_giver_a_bounded_number_of_notes_and_then_begins_again()
    {
        TestHandoff split = NewSplit(stepRows: 1);
        Until(split.Offer);
        Until(split.CopyPage);
        Change(split.Giver, times: 800);

        Assert.Equal(1 + 1024, AllKeysOf(split.Giver).Count(key => key[0] == '%'));
        Finish(split);
    }

    [Fact]
    public void A_copy_catches_up_with_an_entity_that_changes_more_often_than_a_page_has_rows()
    {
        TestHandoff split = NewSplit(pieceBytes: 256 * 1024);
        string busy = Enumerable.Range(10, 20).Select(number => $"t/e{number}").First(Moves);
        Until(split.Offer);

        Assert.Contains(Enumerable.Range(0, 200), _ =>
        {
            // Each commit changes the entity's row and adds one to the feed. That makes 80 changes of 41 rows, and a page has 64 rows.
            for (int commit = 0; commit < 40; commit++)
            {
                split.Giver.Commit(busy, new Outcome());
            }

            return split.CopyPage();
        });
        Finish(split);
    }

    [Fact]
    public void A_replica_that_is_behind_the_copy_gives_no_page()
    {
        TestHandoff split = NewSplit();
        Until(split.Offer);
        TestShard lagging = split.Giver.Restart();
        Change(split.Giver, times: 40);
        Until(split.CopyPage);

        Assert.Empty(split.ReadPage(lagging));
    }

    [Fact]
    public void A_copy_catches_up_with_changes_of_more_rows_than_a_usual_page_has()
    {
        TestHandoff split = NewSplit(pieceBytes: PageBuilder.MaxPageBytes);
        string[] busy = [.. Enumerable.Range(1000, 400).Select(number => $"t/e{number}").Where(Moves).Take(100)];
        Until(split.Offer);

        Assert.Contains(Enumerable.Range(0, 50), _ =>
        {
            // That changes 200 rows with those of the feed. A large page has 128 beside those for catching up.
            Array.ForEach(busy, entity => split.Giver.Commit(entity, new Outcome()));
            return split.CopyPage();
        });
    }

    [Fact]
    public void A_damaged_page_is_refused()
    {
        TestHandoff split = NewSplit();
        Until(split.Offer);
        split.CopyPage();
        List<PagePiece> pieces = split.ReadPage();
        pieces[0].Seal.Checksum++;
        pieces.ForEach(piece => piece.Seal = pieces[0].Seal);

        Assert.Contains("the page is not what was sealed", pieces.ConvertAll(split.Take));
        Finish(split);
    }

    [Fact]
    public void A_piece_or_an_offer_that_arrives_after_the_handoff_changes_nothing()
    {
        TestHandoff split = NewSplit();
        Until(split.Offer);
        PagePiece first = split.ReadPage()[0];
        Finish(split);

        split.Offer();
        Assert.NotEmpty(split.Take(first));
        Assert.All([split.Giver, split.Taker], shard => Assert.Equal(default, shard.Machine.Transit.State.Stage));
    }

    [Fact]
    public void A_large_first_state_is_stored_once_and_stays_in_the_feed_after_its_move_and_its_next_change()
    {
        TestHandoff split = NewSplit(changes: 0);
        string entity = Enumerable.Range(10, 20).Select(number => $"t/e{number}").First(Moves);
        EntityRequest first = split.Giver.RequestOf(entity, new Outcome());
        string large = $"\"{new string('a', 10_000)}\"";
        first.Commit.Outcomes[0].State = ByteString.CopyFromUtf8(large);
        split.Giver.Apply(first);
        Assert.InRange(split.Giver.Machine.SizeBytes!.Value, 10_000, 11_000);

        Until(split.Offer);
        Finish(split);
        split.Taker.Commit(entity, new Outcome());

        Assert.Equal(
            [large, "{}"],
            ChangeFeed.Read(split.Taker.Machine.Tables, new() { Tag = first.Key, ThroughClock = ulong.MaxValue }, omitsStates: false)
                .Entries.Select(entry => entry.Event.Data.ToStringUtf8()));
    }

    private static void Until(Func<bool> step) => Assert.Contains(Enumerable.Range(0, 100_000), _ => step());

    private static bool Moves(string row) => TestHandoff.Upper.Contains(ShardingKind.Hash, Encoding.UTF8.GetBytes(Entity().Match(row).Value));

    private static List<string> RowsOf(EntityMachine machine)
    {
        List<string> rows = [];
        for (StoreCursor row = machine.Tables.Store.Scan("a"u8); row.MoveNext();)
        {
            rows.Add($"{Encoding.Latin1.GetString(row.Key)}\0\0{Convert.ToBase64String(row.Value)}");
        }

        return rows;
    }

    /// <summary>Those of a snapshot, which hides nothing.</summary>
    private static List<string> AllKeysOf(TestShard shard)
    {
        using var bytes = new MemoryStream();
        using IStateCapture capture = shard.Machine.Capture();
        capture.WriteTo(bytes);
        bytes.Position = 0;
        List<string> keys = [];
        StateStore.ReadPart(bytes, (key, _) => keys.Add(Encoding.Latin1.GetString(key)));
        return keys;
    }

    private static long[] CountsOf(EntityTables tables) =>
    [
        tables.FeedBytes,
        tables.Catalog.Rows.Sum(type => type.Entities),
        tables.Catalog.Rows.Sum(type => type.Timers),
        tables.Catalog.Rows.Sum(type => type.FiredTimers),
        tables.Catalog.Rows.Sum(type => type.Stamps.Sum(stamp => stamp.States)),
        tables.Queues.Rows.Sum(queue => queue.Pending),
        tables.Queues.Rows.Sum(queue => queue.Ages.Sum(age => Math.Abs(age.Items))),
        tables.Queues.Rows.Sum(queue => queue.Dead),
    ];

    private static long[] TotalsOf(TestHandoff handoff) =>
        [.. CountsOf(handoff.Giver.Machine.Tables).Zip(CountsOf(handoff.Taker.Machine.Tables), (one, other) => one + other)];

    /// <summary>Freezes the range, completes the handoff and checks both shards.</summary>
    private static void Finish(TestHandoff handoff, bool copies = true)
    {
        List<string> given = RowsOf(handoff.Giver.Machine);
        List<string> own = RowsOf(handoff.Taker.Machine);
        long[] totals = TotalsOf(handoff);
        Assert.DoesNotContain(own, Moves);

        Assert.Equal(HandoffRefusal.None, handoff.Freeze());
        handoff.Giver = handoff.Giver.Restart();
        Assert.Equal(given.Where(row => !Moves(row)), RowsOf((EntityMachine)handoff.Giver.Machine.Fork()));
        Assert.DoesNotContain(AllKeysOf(handoff.Giver), key => key[0] >= 'a' && Moves(key) && IsFound(handoff.Giver, key));
        if (copies)
        {
            Assert.Equal(given.Where(Moves), RowsOf(handoff.Giver.Machine.Departed()));
            Until(handoff.CopyPage);
        }

        Assert.Equal(HandoffRefusal.None, handoff.CarryParcel());
        Assert.Equal(own.Concat(given.Where(Moves)).ToHashSet(), RowsOf(handoff.Taker.Machine).ToHashSet());
        Assert.Equal(totals, TotalsOf(handoff));

        handoff.Release();
        Until(() =>
        {
            handoff.Giver.Wait(0);
            return !handoff.Giver.State.Rows!.IsInTransit;
        });
        Assert.DoesNotContain(AllKeysOf(handoff.Giver), key => key[0] >= 'a' && Moves(key));
        Assert.All([handoff.Giver, handoff.Taker], shard =>
        {
            EntityTables recounted = shard.Restart().Machine.Tables;
            recounted.Recount();
            Assert.Equal(CountsOf(recounted), CountsOf(shard.Machine.Tables));
            Assert.DoesNotContain(AllKeysOf(shard), key => key[0] == '%');
            Assert.Equal(AllKeysOf(shard).Count, shard.Machine.Tables.Store.Count);
        });
    }

    private static bool IsFound(TestShard shard, string key) => shard.Machine.Tables.Store.TryGet(Encoding.Latin1.GetBytes(key), out _);

    [GeneratedRegex("t/e[0-9]{2}", RegexOptions.NonBacktracking)]
    private static partial Regex Entity();

    private TestHandoff NewSplit(int stepRows = 32, int changes = 150, int pieceBytes = 2000)
    {
        TestShard giver = TestHandoff.NewShard(group: 1, KeyRange.All);
        Change(giver, changes);
        return new TestHandoff(giver, TestHandoff.NewShard(group: 2, range: null)) { StepRows = stepRows, PieceBytes = pieceBytes };
    }

    private void MoveUnderFaults(TestHandoff handoff)
    {
        Until(() =>
        {
            Change(handoff.Giver, times: 2);
            return handoff.Offer();
        });

        TestShard lagging = handoff.Giver.Restart();
        List<PagePiece> sent = [];
        for (int left = _random.Next(20, 200); left > 0; left--)
        {
            Change(_random.Next(2) == 0 ? handoff.Giver : handoff.Taker, times: 1);
            lagging = _random.Next(10) == 0 ? handoff.Giver.Restart() : lagging;
            handoff.Giver = _random.Next(30) == 0 ? handoff.Giver.Restart() : handoff.Giver;
            PagePiece[] pieces = [.. handoff.ReadPage(_random.Next(3) == 0 ? lagging : null), .. sent.Where(_ => _random.Next(4 * sent.Count) == 0)];
            _random.Shuffle(pieces);
            foreach (PagePiece piece in pieces)
            {
                handoff.Taker = _random.Next(30) == 0 ? handoff.Taker.Restart() : handoff.Taker;
                handoff.Take(piece);
                sent.Add(piece);
            }
        }

        Finish(handoff);
        Change(handoff.Taker, times: 20);
    }

    private void Change(TestShard shard, int times)
    {
        for (int i = 0; i < times; i++)
        {
            string entity = $"t/e{_random.Next(Entities):00}";
            if (shard.State.Ownership!.Owns(Encoding.UTF8.GetBytes(entity)))
            {
                Assert.Equal(Verdict.Done, shard.Apply(DrawRequest(shard, entity)));
            }

            if (_random.Next(8) == 0)
            {
                shard.Wait(700);
                shard.Plan().ForEach(attempt => shard.End(attempt, AttemptResult.Dead("Refused.")));
            }
        }
    }

    private EntityRequest DrawRequest(TestShard shard, string entity)
    {
        var item = new Item { Key = ByteString.CopyFrom((byte)_random.Next(5)), Value = ByteString.CopyFromUtf8("1") };
        Outcome outcome = _random.Next(6) switch
        {
            0 => new Outcome { Deleted = true, Erases = _random.Next(2) == 0 },
            1 => TestShard.Setting(TestShard.Timer($"timer {_random.Next(3)}", shard.Now + (ulong)_random.Next(5000))),
            2 => TestShard.Sending(TestShard.Call("mail"), TestShard.Call("mail"), TestShard.Message("u/other")),
            3 => new Outcome { Collections = { new CollectionEdits { Name = "map", Clears = _random.Next(3) == 0, Items = { item } } } },
            _ => new Outcome { Events = { new Message { Name = "Noted" } } },
        };
        EntityRequest request = shard.RequestOf(entity, outcome);
        request.Commit.Indexes.Add("name");
        if (!outcome.Deleted)
        {
            string padding = new('a', _random.Next(6) == 0 ? 5000 : 0);
            outcome.State = ByteString.CopyFromUtf8($$"""{"name":{{_random.Next(9)}},"padding":"{{padding}}"}""");
        }

        return request;
    }
}
