using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using Xunit;

public sealed class AccountTests
{
    [Fact]
    public async Task An_account_cannot_be_overdrawn()
    {
        var account = new EntityTester<Account, AccountState>("anna") { RequiresNodeParity = true };
        await account.AskAsync(new Deposit("anna", 500));

        await Assert.ThrowsAsync<RefusedException>(() => account.AskAsync(new Withdraw(501)));

        Assert.Equal(new Balance(0), await account.AskAsync(new Withdraw(500)));
    }

    [Fact]
    public async Task An_erasure_keeps_the_balance()
    {
        var account = new EntityTester<Account, AccountState>("anna") { Json = """{"cents":500,"owner":"Anna"}""" };

        await account.AskAsync(new ForgetOwner());

        Assert.DoesNotContain("Anna", account.Json);
        Assert.Equal(new Balance(0), await account.AskAsync(new Withdraw(500)));
    }

    // Add the state of each release that you deploy.
    [Theory]
    [InlineData("""{"cents":500}""")]
    public async Task The_states_of_earlier_releases_are_read(string stored)
    {
        var account = new EntityTester<Account, AccountState>("anna") { Json = stored };

        Assert.Equal(new Balance(400), await account.AskAsync(new Withdraw(100)));
    }

    [Fact]
    public async Task A_deposit_survives_the_loss_of_a_node()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
#if (!sql)
            Journal = PhysicsJournalKind.Wal,
#endif
            DirectLink = true,
            Config = "actorphysics { groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] } ], config.group = 1 }",
            Machines = (node, machines) => machines.AddEntity<Account>("account"),
        });
        EntityRef anna = cluster[2].GetActorPhysics().Entities.WithTimeout(TimeSpan.FromMinutes(2)).Get<Account>("anna");
        await anna.AskAsync(new Deposit("anna", 500));

        await cluster.KillAsync(1);

        Assert.Equal(new Balance(700), await anna.AskAsync(new Deposit("anna", 200)));
    }
}
