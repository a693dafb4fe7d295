using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Simulation.TestKit;
using Xunit;

public sealed class BankTests
{
    private static readonly string[] Accounts = ["anna", "ben", "carla"];

    [Fact]
    public void Deposits_add_up_and_emit_nothing()
    {
        var bank = new Bank();
        ApplyContext context = TestApply.Context();
        bank.Apply(context, new Deposit("anna", 500));

        Assert.Equal(new Balance(700), bank.Apply(context, new Deposit("anna", 200)));
        Assert.Empty(context.Emitted());
    }

    // Before you change the bank, keep a copy of the deployed class and add .UpgradingFrom(() => new DeployedBank()).
    [Fact]
    public void The_bank_survives_crashes_partitions_and_restarts()
    {
        var test = SimulationTest.Of(() => new Bank(), "bank")
            .Version(1)
            .Drawing((random, client, number) => new Deposit(random.Pick(Accounts), (uint)random.Below(1000)))
            .Asking((random, client, number) => new AskBalance(random.Pick(Accounts)))
            .Always("no balance is negative", new AskBalance("anna"), balance => balance.Cents >= 0)
            .Seeds(1, 5);
        test.Run();

        if (Environment.GetEnvironmentVariable("RECORD") is { Length: > 0 } path)
        {
            test.Record(path);
        }
    }

    [Fact]
    public void The_logs_of_earlier_releases_give_the_same_results() => ReplayTest.Run(() => new Bank(), Path.Combine(AppContext.BaseDirectory, "recordings"));
}
