using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

public sealed class AskingTests
{
    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_reply_a_refusal_and_a_time_out_each_come_back_once(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, machines => machines.AddEntity<Buyer>("buyer").AddEntity<Shelf>("shelf"));
        EntityClient entities = cluster.EntitiesOf(1);
        async Task<List<string>> HeardAsync(string buyer, object request)
        {
            await entities.Get<Buyer>(buyer).AskAsync(request);
            using var patience = new CancellationTokenSource(Customers.Patience);
            return (await entities.States<Heard>().WaitUntilAsync(buyer, state => state.Messages > 0, patience.Token)).Lines;
        }

        Assert.Equal(["a: 2"], await HeardAsync("one", new Buy("a", 2, Customers.Patience)));
        Assert.Equal(["a refused: none left"], await HeardAsync("refused", new Buy("a", -1, Customers.Patience)));
        Assert.Equal(["a: 3", "b refused: none left", "a: 7"], await HeardAsync("many", new BuyAll([new("a", 1), new("b", -1), new("a", 4)])));
        Assert.Empty(await HeardAsync("none", new BuyAll([])));

        // The shelf fails until it is opened, and the buyer takes its request back as soon as the time is up.
        Assert.Equal(["closed timed out"], await HeardAsync("late", new Buy("closed", 5, TimeSpan.FromMilliseconds(50))));
        await entities.Get<Shelf>("closed").AskAsync(new Open());
        Assert.Equal([5, 0], (await entities.States<Taken>().WaitUntilAsync("closed", state => state.Counts.Count == 2)).Counts);
        Assert.Equal(1, (await entities.States<Heard>().GetAsync("late"))!.Messages);
        await HostCluster.UntilAsync(async () => (await entities.ReadFailuresAsync("buyer")).Items
            is [{ Request: "LateAnswer<Take>", IsGivenUp: true }]);

        Line[] tooMany = [.. Enumerable.Repeat(new Line("a", 1), 257)];
        Assert.Contains(
            "up to 256", await EntityCluster.FailsAsync(EntityFailure.TooLarge, () => entities.Get<Buyer>("x").AskAsync(new BuyAll(tooMany))));
        Assert.Null(await entities.States<Heard>().GetAsync("x"));
    }

    [Fact]
    public async Task The_tester_shows_questions_and_takes_their_answers()
    {
        var buyer = new EntityTester<Buyer, Heard>();
        await buyer.AskAsync(new BuyAll([new("a", 1), new("b", 2)]));
        Assert.Equal([(typeof(Shelf), "a", new Take(1)), (typeof(Shelf), "b", (object)new Take(2))], buyer.Messages);

        await buyer.AnswerAllAsync(
            new Answer<Take, int>(new Take(1), 8) { From = "a" }, new Answer<Take, int>(new Take(2), 0, "no") { From = "b" });

        Assert.Equal(["a: 8", "b refused: no"], buyer.State!.Lines);
    }

    public sealed record Buy(string Shelf, int Count, TimeSpan Timeout);

    public sealed record Line(string Shelf, int Count);

    public sealed record BuyAll(Line[] Lines);

    public sealed record Take(int Count) : IRequest<int>;

    public sealed record PutBack(int Count);

    public sealed record Open;

    public sealed class Heard
    {
        public int Messages { get; set; }
        public bool HasAsked { get; set; }
        public List<string> Lines { get; } = [];
    }

    public sealed class Taken
    {
        public bool IsOpen { get; set; }
        public List<int> Counts { get; } = [];
    }

    public sealed class Buyer : Entity<Heard>
    {
        public void Handle(Buy buy) => this.Ask<Shelf>(buy.Shelf, new Take(buy.Count), buy.Timeout);

        public void Handle(BuyAll buy)
        {
            State.HasAsked = true;
            this.AskAll<Shelf, Take>(buy.Lines.Select(line => (line.Shelf, new Take(line.Count))), Customers.Patience);
        }

        public void Handle(Answer<Take, int> answer) => Handle(new Answers<Take, int>([answer]));

        public void Handle(Answers<Take, int> answers)
        {
            State.Messages++;
            foreach (Answer<Take, int> answer in answers)
            {
                State.Lines.Add(answer switch
                {
                    { Failure: null } => $"{answer.From}: {answer.Reply}",
                    { IsTimedOut: true, IsInDoubt: true } => $"{answer.From} timed out",
                    { IsInDoubt: false } => $"{answer.From} refused: {answer.Failure}",
                    _ => answer.Failure,
                });
                if (answer.IsTimedOut)
                {
                    Send<Shelf>(answer.From!, new PutBack(answer.Request.Count));
                }
            }
        }
    }

    public sealed class Shelf : Entity<Taken>
    {
        public int Handle(Take take)
        {
            State.Counts.Add(Id == "closed" && !State.IsOpen ? throw new IOException("closed") : State.Counts.LastOrDefault() + take.Count);
            return take.Count > 0 ? State.Counts[^1] : throw new RefusedException("none left");
        }

        public void Handle(PutBack back) => State.Counts.Add(State.Counts.LastOrDefault() - back.Count);

        public void Handle(Open open) => State.IsOpen = true;
    }
}
