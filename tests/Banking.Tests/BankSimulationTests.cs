using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Shrinking;
using ActorPhysics.Simulation.TestKit;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Banking.Tests;

/// <summary>The bank as one object that does not crash, while its nodes do: tellers retry, and every cent stays where it belongs.</summary>
public sealed class BankSimulationTests
{
    private const long OpeningCents = 1_000_00;
    private static readonly string[] Accounts = ["anna", "ben", "carla", "dora", "emil"];

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Money_neither_appears_nor_vanishes_under_faults() => SimulationTest.Of(() => new Bank(), "bank")
        .Drawing(Order)
        .Asking((random, _, _) => new AuditQuery(random.Pick(Accounts), int.MaxValue))
        .JudgedBy(ImmutableSortedDictionary<string, long>.Empty, Specified)
        .Always("the total is conserved", bank => Accounts.Select(account => Ask(bank, account)).Where(page => page.Cents >= 0).Sum(page => page.Cents + page.PaidOutCents - OpeningCents) == 0)
        .Seeds(1, 12)
        .Run();

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_bank_that_comes_back_from_a_snapshot_without_its_books_is_found()
    {
        SimulationFailedException failure = Assert.Throws<SimulationFailedException>(() => SimulationTest.Of(() => new ForgetfulBank(), "forgetful-bank")
            .Drawing(Order)
            .Asking((random, _, _) => new AuditQuery(random.Pick(Accounts), int.MaxValue))
            .With(plan => plan with { Options = plan.Options with { SnapshotEveryBytes = 1_000 } })
            .Shrinking(new ShrinkBudget(MostRuns: 20))
            .Seeds(1, 20)
            .Run());

        Assert.Contains("forgetful-bank", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Order_that_comes_again_is_answered_as_before_and_changes_nothing()
    {
        var bank = new Bank();
        Assert.Equal(BankResult.Done, bank.Apply(Now, new OpenAccount("anna", 100)));
        Assert.Equal(BankResult.Done, bank.Apply(Now, new OpenAccount("ben", 0)));
        var paid = new Transfer("F-1", "anna", "ben", 80, MayComeAgain: true);
        var refused = new Transfer("F-2", "anna", "ben", 80, MayComeAgain: true);
        Assert.Equal((BankResult.Done, BankResult.BalanceTooLow), (bank.Apply(Now, paid), bank.Apply(Now, refused)));
        Assert.Equal(BankResult.BalanceTooLow, bank.Apply(Now, new Refuse(refused, BankResult.BalanceTooLow)));

        // By now there is enough money; what was refused stays refused.
        Assert.Equal(BankResult.Done, bank.Apply(Now, new Transfer("back", "ben", "anna", 80)));
        Assert.All([paid, refused], order => Assert.Equal(BankResult.CameBefore, bank.Apply(Now, order)));
        Assert.Equal(BankResult.Done, bank.Apply(Now, new Refuse(paid, BankResult.CameBefore)));
        Assert.Equal(BankResult.BalanceTooLow, bank.Apply(Now, new Refuse(refused, BankResult.CameBefore)));
        Assert.Equal(BankResult.IdReused, bank.Apply(Now, paid with { Cents = 1 }));
        Assert.Equal((100, 0), (Ask(bank, "anna").Cents, Ask(bank, "ben").Cents));
    }

    private static ApplyContext Now => default;

    private static AuditPage Ask(StateMachine<BankCommand, BankResult, AuditQuery, AuditPage> bank, string account) => bank.Query(new AuditQuery(account, int.MaxValue));

    private static BankCommand Order(SeededRandom random, int teller, ulong number)
    {
        string from = random.Pick(Accounts);
        return random.OneIn(10)
            ? new OpenAccount(from, OpeningCents)
            : new Transfer($"{teller}/{number}", from, random.OneIn(8) ? Transfer.Outside : random.Pick([.. Accounts.Where(account => account != from)]), random.Between(1, 600_00));
    }

    /// <summary>The bank's promise, without ledger, snapshots or replicas.</summary>
    private static (ImmutableSortedDictionary<string, long> State, BankResult Result) Specified(ImmutableSortedDictionary<string, long> balances, BankCommand command) => command switch
    {
        OpenAccount open when balances.ContainsKey(open.Account) => (balances, BankResult.AccountExists),
        OpenAccount open => (balances.Add(open.Account, open.Cents), BankResult.Done),
        Transfer move when !balances.ContainsKey(move.From) || (move.To != Transfer.Outside && !balances.ContainsKey(move.To)) => (balances, BankResult.NoSuchAccount),
        Transfer move when balances[move.From] < move.Cents => (balances, BankResult.BalanceTooLow),
        Transfer { To: Transfer.Outside } payout => (balances.SetItem(payout.From, balances[payout.From] - payout.Cents), BankResult.Done),
        Transfer move => (balances.SetItem(move.From, balances[move.From] - move.Cents).SetItem(move.To, balances[move.To] + move.Cents), BankResult.Done),
        _ => throw new ArgumentException($"{command} is no command of the bank", nameof(command)),
    };

    private sealed class ForgetfulBank : StateMachine<BankCommand, BankResult, AuditQuery, AuditPage>
    {
        private readonly Bank _bank = new();

        public override BankResult Apply(in ApplyContext context, BankCommand command) => _bank.Apply(context, command);

        public override AuditPage Query(AuditQuery query) => _bank.Query(query);

        public override IStateCapture Capture() => _bank.Capture();

        public override void Restore(Stream snapshot)
        {
            // The new bank opens with empty books.
        }
    }
}
