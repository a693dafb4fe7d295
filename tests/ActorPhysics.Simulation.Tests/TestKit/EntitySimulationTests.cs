using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Simulation.TestKit;
using Xunit.Sdk;

namespace ActorPhysics.Simulation.Tests.TestKit;

public sealed class EntitySimulationTests
{
    [Fact]
    public void A_correct_application_passes_under_faults()
    {
        SimulationSummary summary = EntitySimulation.Run(1, 3, () => Shop(bankUsesKeys: true));

        Assert.Equal(3, summary.Seeds);
        Assert.True(summary.Answered > 0 && summary.FaultKinds["Partition"] > 0, $"{summary}");
    }

    [Fact]
    public void A_service_that_ignores_idempotency_keys_fails_the_check_and_the_seed_replays()
    {
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => EntitySimulation.Run(1, 10, () => Shop(bankUsesKeys: false)));
        SimulationFailedException again = Assert.Throws<SimulationFailedException>(() => EntitySimulation.Run(failure.Seed, failure.Seed, () => Shop(bankUsesKeys: false)));

        Assert.IsType<EqualException>(failure.InnerException);
        Assert.Contains($"ACTORPHYSICS_SEED={failure.Seed}", failure.Message, StringComparison.Ordinal);
        Assert.Equal(failure.Result.TraceHash, again.Result.TraceHash);
    }

    [Fact]
    public void A_handler_that_throws_fails_the_test()
    {
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => EntitySimulation.Run(1, 1, () => Shop(bankUsesKeys: true, amount: 0)));

        Assert.Equal(EntityFailure.HandlerFailed, Assert.IsType<EntityException>(failure.InnerException).Failure);
    }

    private static EntitySimulation Shop(bool bankUsesKeys, int amount = 1)
    {
        HashSet<string> charges = new(StringComparer.Ordinal);
        return new EntitySimulation
        {
            Register = machines => machines.AddEntity<Customer>("customer"),
            Effects = new EffectDeliverers().AddService<Charge, bool>("bank", (_, key, _) => Task.FromResult(charges.Add(bankUsesKeys ? key : $"{charges.Count}"))),
            Workload = async (entities, random) => await entities.Get<Customer>($"c{random.Below(3)}").AskAsync(new Buy(amount)),
            SettleTime = TimeSpan.FromSeconds(15),
            Check = async entities =>
            {
                Account[] accounts = [.. (await entities.States<Account>().ListAsync()).Items.Values];
                Assert.All(accounts, account => Assert.Equal((account.Bought, false), (account.Paid, account.IsActive)));
                Assert.Equal(charges.Count, accounts.Sum(account => account.Paid));
            },
        };
    }

    public sealed record Buy(int Amount);

    public sealed record Leave;

    public sealed record Charge(int Amount) : IRequest<bool>;

    public sealed record Account
    {
        public int Bought { get; set; }

        public int Paid { get; set; }

        public bool IsActive { get; set; }
    }

    public sealed class Customer : Entity<Account>
    {
        public void Handle(Buy buy)
        {
            ArgumentOutOfRangeException.ThrowIfZero(buy.Amount, nameof(buy));
            (State.Bought, State.IsActive) = (State.Bought + buy.Amount, true);
            Call("bank", new Charge(buy.Amount));
            SetTimer("idle", TimeSpan.FromSeconds(8), new Leave());
        }

        public void Handle(Answer<Charge, bool> answer) => State.Paid += answer.Request.Amount;

        public void Handle(Leave _) => State.IsActive = false;
    }
}
