using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class StepTripTests
{
    private const string Provider = "provider";

    // The tests of one class run one after the other.
    private static int _failedSteps;

    private readonly List<int> _calls = [];

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 10)]
    public void A_process_of_three_requests_takes_only_the_entries_of_its_four_commits(bool asksEntity, double trips) => Play(world =>
    {
        string? purse = asksEntity ? world.NewId(Purse.Name, 1) : null;
        world.Count(() => world.Client.Get<Checkout>(world.NewId(Checkout.Name, 0)).AskAsync(new Begin(purse, Fails: false)));
        world.Stage.Pass(TimeSpan.FromSeconds(2));
        string id = world.NewId(Checkout.Name, 0);
        ulong before = world.EntriesOf(0);

        double taken = world.Count(() => world.Client.Get<Checkout>(id).AskAsync(new Begin(purse, false)), () => world.EntriesOf(0) == before + 4);

        world.Settle();
        Assert.Equal(before + 4, world.EntriesOf(0));
        Assert.Equal(trips, taken);
        Assert.True(world.Await(() => world.Client.States<CheckoutState>().GetAsync(id)) is { HasEnded: true, Answers: 3 });
    });

    [Fact]
    public void A_step_that_fails_keeps_its_answer_and_has_each_run_counted() => Play(world =>
    {
        _failedSteps = 0;
        EntityRef checkout = world.Client.Get<Checkout>(world.NewId(Checkout.Name, 0));

        world.Count(() => checkout.AskAsync(new Begin(Purse: null, Fails: true)), until: () => _failedSteps == 5);

        world.Settle();
        Assert.Equal([1], _calls);
        Assert.Equal(5, Assert.Single(world.Await(() => world.Client.ReadFailuresAsync(Checkout.Name)).Items).Attempts);
    });

    private void Play(Action<TripWorld> plot) => TripWorld.Play(
        machines => machines.AddEntity<Checkout>(Checkout.Name).AddEntity<Purse>(Purse.Name),
        plot,
        new EffectDeliverers().AddService<AddCoins, int>(Provider, (request, _, _) =>
        {
            _calls.Add(request.Coins);
            return Task.FromResult(request.Coins);
        }));

    internal sealed record Begin(string? Purse, bool Fails);

    internal sealed class CheckoutState : ProcessState
    {
        public Begin? Order { get; set; }

        public int Answers { get; set; }
    }

    internal sealed class Checkout : Process<CheckoutState>
    {
        public const string Name = "checkout";

        public void Handle(Begin begin)
        {
            State.Order = begin;
            MoveTo(Pay);
        }

        private Step Pay() => State.Order!.Purse is { } purse
            ? Ask<Purse>(purse, new AddCoins(1), then: Paid)
            : Call(Provider, new AddCoins(State.Answers + 1), then: Paid);

        private Step Paid(Answer<AddCoins, int> answer)
        {
            if (State.Order!.Fails)
            {
                throw new InvalidOperationException($"failure {++_failedSteps} at {answer.Reply}");
            }

            return ++State.Answers == 3 ? End() : GoTo(Pay);
        }
    }
}
