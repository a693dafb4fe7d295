using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using Xunit;

public sealed class BankSpec
{
    [Fact]
    public async Task A_deposit_survives_the_loss_of_the_leader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
#if (!sql)
            Journal = PhysicsJournalKind.Wal,
#endif
            DirectLink = true,
            Config = "actorphysics.groups = [ { id = 1, name = bank, machine = bank, members = [1, 2, 3] } ]",
            Machines = (node, machines) => machines.Add("bank", () => new Bank()),
        });
        int leader = await cluster.LeaderAsync("bank");
        int follower = cluster.Running.First(node => node != leader);
        var bank = cluster[follower].GetActorPhysics().Machine(new Bank(), "bank");
        TimeSpan timeout = TimeSpan.FromMinutes(1);
        await bank.ApplyAsync(new Deposit("anna", 500), timeout);

        await cluster.KillAsync(leader);

        Assert.Equal(new Balance(700), (await bank.ApplyAsync(new Deposit("anna", 200), timeout)).Result);
    }
}
