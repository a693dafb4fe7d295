using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Core.Escrow;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Simulation.Randomness;
using static ActorPhysics.Protocol.Crdts.CrdtUpdate;

namespace ActorPhysics.Simulation.Tests.Crdts;

public sealed class CrdtStoreTests
{
    private static readonly CrdtRegistry Types = new CrdtRegistry().Add(Numbers.Type);

    private readonly CrdtReplica _a = new(1, Types);
    private readonly CrdtReplica _b = new(2, Types);

    [Fact]
    public void A_state_depends_only_on_its_updates_however_they_arrived_and_whatever_was_called_stable()
    {
        for (ulong seed = 0; seed < 150; seed++)
        {
            var random = new SeededRandom(seed);
            CrdtReplica[] replicas = [new(1, Types), new(2, Types), new(3, Types)];
            for (int step = 0; step < 80; step++)
            {
                CrdtReplica replica = random.Pick(replicas);
                for (int burst = random.OneIn(20) ? 20 : 1, kind = random.OneIn(2) ? (int)(seed % 10) : random.Below(12); burst > 0; burst--)
                {
                    _ = replica.Try(RandomUpdate(random, kind).In(Enumerable.Repeat("f", step % 7 == 0 ? random.Below(3) : (int)(seed % 3))).Encode(), (ulong)random.Below(5));
                }

                replica.Store.Trim(_ => (ulong)random.Below(step + 1));
                if (random.OneIn(3))
                {
                    replica.Pull(random.Pick(replicas), asState: random.OneIn(2));
                }
            }

            foreach (CrdtReplica replica in replicas)
            {
                CrdtReplica replayed = new CrdtReplica(9, Types).Pull(replica);
                Assert.Equal(replayed.Capture(), replica.Capture());
                Assert.Equal(replayed["k"].ToJson(), replica["k"].ToJson());
                Array.ForEach(replicas, peer => replica.Pull(peer, asState: random.OneIn(2)));
                Assert.Equal(replicas[0].Capture(), replica.Capture());
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_delete_removes_what_it_saw_and_leaves_concurrent_updates(bool asState)
    {
        _a.Do(Increment("m", 5).In("n"), Increment("m", 2).In("n"), Add("m", "old").In("in", "s"), Put("m", "old").In("r"), Numbers.Type.Update("m", 1).In("u"));
        _b.Pull(_a).Do(Delete("m"));
        _a.Store.Trim(_ => 5);
        _a.Do(Increment("m").In("n"), Add("m", "new").In("in", "s"), Numbers.Type.Update("m", 2).In("u"));

        Assert.False(_b["m"].Exists);
        Assert.Equal("""{"in":{"s":["new"]},"n":1,"u":[2]}""", _b.Pull(_a, asState)["m"].ToJson());
        Assert.Equal(_b.Capture(), _a.Pull(_b, asState).Capture());
    }

    [Fact]
    public void A_multi_value_register_keeps_concurrent_writes_until_one_has_seen_them()
    {
        _a.Do(Assign("k", "x")).Pull(_b.Do(Assign("k", "y")));

        Assert.Equal("""["y","x"]""", _a["k"].ToString());
        Assert.Equal("""["z"]""", _b.Pull(_a.Do(Put("k", "z")))["k"].ToString());
    }

    [Fact]
    public void A_write_replaces_what_it_saw_although_its_clock_is_behind()
    {
        Assert.Null(_a.Try(Put("k", "future").Encode(), time: 1_000_000));
        Assert.Equal("now", _a.Pull(_b.Pull(_a).Do(Put("k", "now")))["k"].Text);
    }

    [Fact]
    public void A_key_created_with_two_types_keeps_both_until_it_is_deleted()
    {
        _a.Do(Increment("k", 3)).Pull(_b.Do(Add("k", "x"))).Do(Increment("k"));

        Assert.Equal(["x"], _a["k"].Elements);
        Assert.Equal([CrdtTypes.Counter], _a["k"].OtherTypes);
        Assert.Equal(4, _b.Pull(_a).Read(new CrdtQuery("k") { Type = CrdtTypes.Counter }).Number);
        Assert.Equal(0, _b.Do(Delete("k")).Store.KeyCount);
    }

    [Fact]
    public void A_refused_update_gives_the_reason_and_changes_nothing()
    {
        byte[] before = _a.Do(Increment("n", long.MaxValue), Include("g", "x"), EscrowState.Open("pool", new GroupId(1))).Capture();
        Assert.True(CrdtText.TryParse("k", "rope", "insert", "x", out CrdtUpdate? unknown, out _));
        Assert.True(CrdtText.TryParse("k", "numbers", "{", null, out CrdtUpdate? malformed, out _));
        (CrdtUpdate Update, string Reason)[] cases =
        [
            (unknown, "Unknown type 'rope'"), (malformed, "JSON"), (Put("n", "x"), "Wrong type"), (Enable("n").In("f"), "not map"), (Remove("g", "x"), "Wrong type"),
            (Increment("n"), "overflow"), (Grow("k", -1), "grow-only"), (Remove("k", "x"), "not in the set"), (Enable(""), "1 to 1024"),
            (Add("k", new string('x', 1025)), "at most 1024"), (Put("k", new byte[(1 << 20) + 1]), "at most"), (Enable("k").In(Enumerable.Repeat("f", 9)), "8 fields"),
            (Numbers.Type.Update("k", 0), "Zero"), (Numbers.Type.Update("k", -1), "a bug"), (Delete("pool"), "cannot be deleted"),
            (EscrowState.Spend("pool", new GroupId(1), "x", -1), "negative"), (EscrowState.Open("pool", new GroupId(2)), "from g1"),
        ];

        Assert.All(cases, each => Assert.Contains(each.Reason, _a.Try(each.Update.Encode()), StringComparison.Ordinal));
        Assert.Equal(before, _a.Capture());
    }

    [Fact]
    public void Damaged_updates_are_refused_or_replay_and_a_truncated_state_is_not_merged()
    {
        var random = new SeededRandom(1);
        for (int i = 0; i < 3000; i++)
        {
            byte[] update = RandomUpdate(random, random.Below(12)).Encode();
            update[random.Below(update.Length)] = (byte)random.Below(random.OneIn(2) ? 12 : 256);
            _ = _a.Try(update);
        }

        Assert.Throws<FormatException>(() => _b.Store.Merge(_a.Capture().AsSpan(..^1)));
        Assert.Equal(0, _b.Store.KeyCount);
        Assert.Equal(_a.Capture(), _b.Pull(_a).Capture());
        Assert.All(_a.Log, each => Assert.NotEmpty(CrdtStore.Describe(each.Delta)));
    }

    [Theory]
    [InlineData(false, "not registered")]
    [InlineData(true, "a bug")]
    public void A_node_that_cannot_merge_a_type_refuses_to_read_it_and_passes_it_on(bool isRegistered, string reason)
    {
        var relay = new CrdtReplica(3, isRegistered ? new CrdtRegistry().Add(new Numbers(throwsOn: 2)) : null);
        relay.Pull(_a.Do(Enumerable.Range(1, 20).Select(number => Numbers.Type.Update("k", number))));

        Assert.False(relay.Store.TryRead(new CrdtQuery("k").Encode(), out _, out string? refusal));
        Assert.Contains(reason, refusal, StringComparison.Ordinal);
        Assert.Equal(Enumerable.Range(1, 20), Numbers.Type.StateOf(_b.Pull(relay, asState: true)["k"]).ToList());
    }

    [Fact]
    public void A_large_set_has_small_deltas_and_is_read_in_pages()
    {
        string[] elements = [.. Enumerable.Range(1000, 1500).Select(number => $"{number}".PadRight(1000))];
        _a.Do(elements.Select(element => Add("s", element)));
        CrdtValue first = _a["s"];
        CrdtValue second = _a.Read(new CrdtQuery("s") { After = first.Elements[^1] });

        Assert.Equal((true, false, 1500L), (first.HasMore, second.HasMore, first.Number));
        Assert.Equal(elements, first.Elements.Concat(second.Elements));
        Assert.Equal(elements[200..203], _a.Read(new CrdtQuery("s") { Prefix = "12", Limit = 3 }).Elements);
        Assert.InRange(_a.Do(Add("s", "x")).Log[^1].Delta.Length, 1, 16);
        Assert.InRange(_a.Do(Delete("s")).Log[^1].Delta.Length, 1, 16);
    }

    [Fact]
    public void Adding_and_removing_elements_leaves_no_metadata()
    {
        for (int i = 0; i < 20_000; i++)
        {
            _a.Do(Add("s", $"{i}"), Remove("s", $"{i}")).Log.Clear();
        }

        Assert.Equal("[]", _a["s"].ToString());
        Assert.InRange(_a.Capture().Length, 1, 32);
    }

    [Fact]
    public void A_counter_is_bounded_without_stability_and_shrinks_with_it()
    {
        Assert.InRange(_a.Do(Enumerable.Repeat(Increment("n"), 5000)).Capture().Length, 33, 100);
        _a.Store.Trim(_ => 5000);

        Assert.InRange(_a.Do(Increment("n")).Capture().Length, 1, 32);
        Assert.Equal(5001, _b.Pull(_a)["n"].Number);
    }

    [Theory]
    [InlineData("gcounter", "decrement", "1", "takes: increment [N].")]
    [InlineData("counter", "increment", "1.5", "whole number")]
    [InlineData("gset", "remove", "x", "takes: add ELEMENT.")]
    [InlineData("set", "add", null, "add ELEMENT")]
    [InlineData("map", "add", "x", "name a field")]
    public void A_text_that_is_not_an_update_is_explained(string type, string operation, string? argument, string reason)
    {
        Assert.False(CrdtText.TryParse("k", type, operation, argument, out _, out string? error));
        Assert.Contains(reason, error, StringComparison.Ordinal);
    }

    private static CrdtUpdate RandomUpdate(SeededRandom random, int kind) => kind switch
    {
        0 => Increment("k", random.Between(-9, 9)),
        1 => Grow("k", random.Below(9)),
        2 => random.OneIn(2) ? Enable("k") : Disable("k"),
        3 or 4 => random.OneIn(2) ? Add("k", $"{random.Below(3)}") : Remove("k", $"{random.Below(3)}"),
        5 => Include("k", $"{random.Below(3)}"),
        6 => Put("k", $"{random.Below(99)}"),
        7 => Assign("k", $"{random.Below(99)}"),
        8 or 9 => Numbers.Type.Update("k", random.Below(99)),
        _ => Delete("k"),
    };
}
