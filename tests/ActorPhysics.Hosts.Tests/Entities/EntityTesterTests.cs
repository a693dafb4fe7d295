using System.Text.Json.Serialization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Wire.Machines;
using static ActorPhysics.Hosts.Tests.Entities.EntityCluster;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>What needs no cluster: virtual time, the rules for a class, and states that another build has stored.</summary>
public sealed class EntityTesterTests
{
    [Fact]
    public async Task A_test_moves_the_time_and_sees_all_that_is_emitted()
    {
        var wallet = new EntityTester<Wallet, WalletState>();
        foreach (object request in new object[] { new Remind("tick", 1000, PeriodMs: 1000), new Expire(60_000), new Pass("bob", ["hi"]), new Pay("good") })
        {
            await wallet.AskAsync(request);
        }

        await Assert.ThrowsAsync<RefusedException>(() => wallet.AskAsync(new Add(-1)));
        await wallet.AdvanceAsync(TimeSpan.FromMilliseconds(2999));
        await wallet.AnswerAsync(new Answer<Charge, Receipt>(new Charge("good"), new Receipt("ok")));

        Assert.Equal(["tick", "tick", "good|ok||False"], wallet.State!.Notes);
        Assert.Equal(0, wallet.State.Cents);
        Assert.Equal(wallet.Now.AddMilliseconds(1), wallet.Timers["tick"]);
        Assert.Equal([(typeof(Wallet), "bob", new Note("hi"))], wallet.Messages);
        Assert.Equal([("card", new Charge("good"))], wallet.Calls);
        await wallet.AdvanceAsync(TimeSpan.FromMinutes(1));
        Assert.Null(wallet.State);
        Assert.Empty(wallet.Timers);
    }

    [Theory]
    [InlineData("""{"total":1}""", """{"total":3,"lines":[]}""")]
    [InlineData("""{"total":1,"lines":[],"coupon":"x"}""", """{"total":3,"lines":[]}""")]
    [InlineData("""{"total":1,"lines":[],"newer":{"a":[1]}}""", """{"total":3,"lines":[],"newer":{"a":[1]}}""")]
    [InlineData("""{"total":1,"lines":[{"text":"a","newer":false}]}""", """{"total":3,"lines":[{"text":"a","newer":false}]}""")]
    public async Task A_change_keeps_what_another_build_stored_unless_its_removal_is_declared(string stored, string changed)
    {
        var cart = new EntityTester<Cart, CartState> { Json = stored };

        Assert.Equal(1, await cart.AskAsync(new Add(0)));
        Assert.Equal(stored, cart.Json);
        Assert.Equal(3, await cart.AskAsync(new Add(2)));
        Assert.Equal(changed, cart.Json);
    }

    [Theory]
    [InlineData("""{"sum":1,"lines":[]}""", "[FormerName(\"sum\")]")]
    [InlineData("""{"total":1,"lines":[{"label":"a"}]}""", "lacks 'lines[].text'")]
    [InlineData("""{"total":"one","lines":[]}""", "has a wrong value")]
    [InlineData("""{"total":1,"lines":[{"text":"a","newer":1}]}""", "would drop the stored member 'lines[].newer'")]
    public async Task A_state_that_would_be_misread_or_lose_a_member_is_refused(string stored, string reason)
    {
        var cart = new EntityTester<Cart, CartState> { Json = stored };

        Assert.Contains(reason, await FailsAsync(EntityFailure.IncompatibleState, () => cart.AskAsync(new Note("b"))));
        Assert.Equal(stored, cart.Json);
    }

    [Fact]
    public async Task Fields_private_setters_and_dictionaries_are_stored()
    {
        var plain = new EntityTester<Plain, PlainState>();

        await plain.AskAsync(new Note("a"));
        await plain.AskAsync(new Note("A"));

        Assert.Equal((2, 2, 2, "A"), (plain.State!.Field, plain.State.Private, plain.State.Counts["a"], plain.State.Last.Peek()));
        plain.Json = plain.Json!.Replace("\"private\"", "\"former\"", StringComparison.Ordinal);
        await FailsAsync(EntityFailure.IncompatibleState, () => plain.AskAsync(new Note("a")));
    }

    [Fact]
    public async Task An_enum_keeps_its_meaning_when_its_values_move_and_is_refused_when_one_is_gone()
    {
        var earlier = new EntityTester<Order<Stage>, OrderState<Stage>>();
        await earlier.AskAsync(new Note("Paid"));
        await earlier.AskAsync(new Note("Sent"));

        var later = new EntityTester<Order<LaterStage>, OrderState<LaterStage>> { Json = earlier.Json };

        Assert.Equal((LaterStage.Shipped, LaterStage.Paid), (later.State!.Stage, later.State.Before));
        Assert.Equal([LaterStage.Shipped, LaterStage.Paid], later.State.History);
        await later.AskAsync(new Note("Held"));
        earlier.Json = later.Json;
        await FailsAsync(EntityFailure.IncompatibleState, () => earlier.AskAsync(new Note("Paid")));
    }

    [Fact]
    public async Task An_enum_keeps_a_converter_of_its_own()
    {
        var order = new EntityTester<Order<NumberedStage>, OrderState<NumberedStage>>();

        await order.AskAsync(new Note("Paid"));

        Assert.Contains("\"stage\":7", order.Json);
    }

    [Fact]
    public async Task A_state_is_the_same_in_the_next_call()
    {
        var odd = new EntityTester<Odd, OddState>();

        Guid drawn = await odd.AskAsync(new Draw());
        Assert.Equal(drawn, await odd.AskAsync(new Draw()));
        Assert.Equal($$"""{"drawn":"{{drawn}}","all":[],"current":null}""", odd.Json);
        await odd.AskAsync(new Note("share"));
        Assert.Equal(5, await odd.AskAsync(new Add(5)));
    }

    [Theory]
    [InlineData("timer")]
    [InlineData("state")]
    public async Task A_change_after_a_deletion_is_refused(string what) =>
        Assert.Contains("after Delete", (await Assert.ThrowsAsync<InvalidOperationException>(() => new EntityTester<Odd, OddState>().AskAsync(new Forget(what)))).Message);

    [Fact]
    public void A_class_that_cannot_work_is_refused_when_it_is_registered()
    {
        static string Refusal<T>(string name = "a")
            where T : Entity => Assert.Throws<ArgumentException>(() => new StateMachineRegistry().AddEntity<Wallet>("wallet").AddEntity<T>(name)).Message;

        Assert.Contains("no method named Handle", Refusal<Empty<CartState>>());
        Assert.Contains("must return Int64", Refusal<WrongReply>());
        Assert.Contains("Callback", Refusal<Empty<WithDelegate>>());
        Assert.Contains("Price cannot be indexed", Refusal<Empty<WithDecimalIndex>>());
        Assert.Contains("'_count' would be forgotten", Refusal<WithField>());
        Assert.Contains("already", Refusal<Cart>("wallet"));
        Assert.Contains("no name", Refusal<Cart>("a/b"));
    }

    [RemovedMember("coupon")]
    public sealed class CartState
    {
        [FormerName("total")]
        public long Cents { get; set; }
        public List<Note> Lines { get; set; } = [];
    }

    public sealed class Cart : Entity<CartState>
    {
        public long Handle(Add add) => State.Cents += add.Cents;
        public void Handle(Note line) => State.Lines.Add(line);
    }

    public sealed class PlainState
    {
        public int Field;
        public int Private { get; private set; }
        public Dictionary<string, int> Counts { get; } = new(StringComparer.OrdinalIgnoreCase);
        public Stack<string> Last { get; } = [];

        public void Add(string text)
        {
            (Field, Private, Counts[text]) = (Field + 1, Private + 1, Counts.GetValueOrDefault(text) + 1);
            Last.Push(text);
        }
    }

    public sealed class Plain : Entity<PlainState>
    {
        public void Handle(Note note) => State.Add(note.Text);
    }

    public enum Stage { Open, Paid, Sent }

    public enum LaterStage { Open, Held, Paid, [JsonStringEnumMemberName("Sent")] Shipped }

    [JsonConverter(typeof(JsonNumberEnumConverter<NumberedStage>))]
    public enum NumberedStage { Open = 0, Paid = 7 }

    public sealed class OrderState<TStage>
        where TStage : struct, Enum
    {
        public TStage Stage { get; set; }
        public TStage? Before { get; set; }
        public Stack<TStage> History { get; } = [];
    }

    public sealed class Order<TStage> : Entity<OrderState<TStage>>
        where TStage : struct, Enum
    {
        public void Handle(Note note)
        {
            (State.Before, State.Stage) = (State.Stage, Enum.Parse<TStage>(note.Text));
            State.History.Push(State.Stage);
        }
    }

    public sealed class OddState
    {
        public Guid Drawn { get; set; } = Guid.NewGuid();
        public List<CartState> All { get; set; } = [];
        public CartState? Current { get; set; }
        public long Age => Environment.TickCount64 + All.Count;
    }

    public sealed class Odd : Entity<OddState>
    {
        public Guid Handle(Draw _) => State.Drawn;
        public void Handle(Note _) => State.All.Add(State.Current = new());

        public long Handle(Add add)
        {
            State.Current!.Cents += add.Cents;
            return State.All[0].Cents;
        }

        public void Handle(Forget forget)
        {
            Delete();
            ExpireAfter(forget.Name == "timer" ? TimeSpan.Zero : null);
            State.Current = forget.Name == "state" ? new() : null;
        }
    }

    public sealed class WithField : Entity<CartState>
    {
        private long _count;

        public long Handle(Add _) => ++_count;
    }

    public sealed class Empty<TState> : Entity<TState>
        where TState : class, new();

    public sealed class WrongReply : Entity<CartState>
    {
        public string Handle(Add _) => Id;
    }

    public sealed class WithDelegate
    {
        public Action? Callback { get; set; }
    }

    public sealed class WithDecimalIndex
    {
        [Indexed]
        public decimal Price { get; set; }
    }
}
