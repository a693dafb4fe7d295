using System.Text;
using ActorPhysics.Entities;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>A list as of a moment between the two would show the value twice.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class UniqueTimeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_unique_value_is_not_taken_at_an_earlier_time_than_it_was_given_up(bool isInTransaction)
    {
        var clock = new ShiftedClock();
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1)
        {
            Machines = (_, machines) => machines.AddEntity<Holder<Person>>("person"),
            Clocks = _ => clock,
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);

        // The giver, the taker and the value's lock lie in different shards in some of these rounds.
        for (int round = 1; round <= 8; round++)
        {
            var wanted = new Person { Email = $"{round}@example.com" };
            string giver = $"giver-{round}";
            string taker = $"taker-{round}";
            await entities.Get<Holder<Person>>(giver).AskAsync(wanted);
            await TimeOfAsync(cluster, giver);
            clock.Lead = TimeSpan.FromMilliseconds(500 * round);
            await entities.Get<Holder<Person>>(giver).AskAsync(new Person());
            ulong givenUp = await TimeOfAsync(cluster, giver);
            clock.Lead = TimeSpan.Zero;

            await (isInTransaction
                ? entities.TransactAsync(transaction => transaction.Get<Holder<Person>>(taker).AskAsync(wanted))
                : entities.Get<Holder<Person>>(taker).AskAsync(wanted));

            // Moments are tenths of a second.
            Assert.InRange(await TimeOfAsync(cluster, taker) / 100, givenUp / 100, ulong.MaxValue);
        }
    }

    /// <summary>The time of the entity's shard, once every transaction has finished.</summary>
    private static async Task<ulong> TimeOfAsync(HostCluster cluster, string id)
    {
        await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core => StatesOf(core).All(state => state.Transactions is not { HasLocks: true })));
        byte[] key = Encoding.UTF8.GetBytes($"person/{id}");
        return await cluster.OnCoreAsync(1, core => StatesOf(core).Single(state => state.Ownership?.Owns(key) == true).Time.UnixMilliseconds);
    }

    private static IEnumerable<ReplicatedState> StatesOf(NodeCore core) => core.Replicas.All.Select(group => group.Actor!.Engine.State);

    [OrderedIndex(nameof(Email), IsUnique = true)]
    public sealed class Person
    {
        public string? Email { get; set; }
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Lead { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Lead;
    }
}
