using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>The maps and lists of entities on real nodes. Their rules are tested against a model in the tests of the entities' package.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CollectionTests
{
    [Theory]
    [BothHosts]
    public async Task Items_go_through_transactions_a_split_a_restart_and_a_check_of_the_backup(Host host)
    {
        await using HostCluster cluster =
            await new HostCluster(host, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Fan>("fan") }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(3));
        string[] stars = [.. Enumerable.Range(0, 8).Select(number => $"star-{number}")];
        await Task.WhenAll(stars.Select(star => entities.Get<Fan>(star).AskAsync(new Gain("early", Count: 600))));

        entities.Caller.Lane.HotKeys.AbortsUntilHot = 0;
        long[] counts = await Task.WhenAll(Enumerable.Range(0, 40).Select(number => entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Fan>($"fan-{number % 10}").AskAsync(new Gain($"note-{number}", Count: 1));
            return await transaction.Get<Fan>(stars[0]).AskAsync(new Gain($"fan-{number}", Count: 1));
        })));
        Assert.Equal(Enumerable.Range(601, 40).Select(count => (long)count), counts.Order());

        await cluster.SucceedsAsync("split", "entities", "1");
        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        entities = cluster.EntitiesOf(1).WithTimeout(TimeSpan.FromMinutes(3));
        Assert.Equal(640 + (7 * 600), (await Task.WhenAll(stars.Select(star => entities.Get<Fan>(star).AskAsync(new Audit())))).Sum());
        Assert.Equal(4, await entities.Get<Fan>("fan-3").AskAsync(new Audit()));

        string backup = Path.Combine(cluster.Folder, "fans.backup");
        await cluster.SucceedsAsync("backup", backup);
        Assert.Empty(EntityBackupCheck.Run(backup, machines => machines.AddEntity<Fan>("fan")).Unreadable);
        IReadOnlyList<UnreadableEntity> lost = EntityBackupCheck.Run(backup, machines => machines.AddEntity<FanWithoutLog>("fan")).Unreadable;
        Assert.Equal(Enumerable.Repeat("list 'log'", 18), lost.Select(each => each.Part));
    }

    public sealed record Gain(string Prefix, int Count) : IRequest<long>;

    public sealed record Audit : IRequest<long>;

    public sealed class FanState;

    public sealed class Fan : Entity<FanState>
    {
        private DurableMap<DateTimeOffset> Followers => MapOf<DateTimeOffset>("followers");

        private DurableList<string> Log => ListOf<string>("log");

        public ValueTask<long> HandleAsync(Gain gain)
        {
            for (int i = 0; i < gain.Count; i++)
            {
                Followers.Set($"{gain.Prefix}-{i}", Now);
                Log.Add($"{gain.Prefix}-{i}");
            }

            return Followers.CountAsync();
        }

        public async Task<long> HandleAsync(Audit audit)
        {
            List<string> logged = await Log.ReadAsync().ToListAsync();
            List<string> followers = await Followers.ReadAsync().Select(each => each.Key).ToListAsync();
            return logged.Order(StringComparer.Ordinal).SequenceEqual(followers, StringComparer.Ordinal) ? Log.Count : -1;
        }
    }

    public sealed class FanWithoutLog : Entity<FanState>
    {
        private DurableMap<DateTimeOffset> Followers => MapOf<DateTimeOffset>("followers");

        public ValueTask<long> HandleAsync(Audit audit) => Followers.CountAsync();
    }
}
