using ActorPhysics.Akka;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static ActorPhysics.Hosts.Tests.Entities.EntityCluster;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EntityFaultTests
{
    [Theory]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    [InlineData(Host.AkkaSql)]
    public async Task Calls_timers_messages_and_watches_outlast_splits_merges_and_a_killed_node(Host host)
    {
        await using HostCluster cluster = await New(host).StartAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        var control = new ControlClient(await cluster.ConnectAsync());
        string[] ids = [.. Enumerable.Range(0, 8).Select(i => $"w{i}")];
        await Task.WhenAll(ids.Select(id => entities.Get<Wallet>(id).AskAsync(new Own("anna", []))));
        string token = (await entities.States<WalletState>().WatchAllAsync("w").Take(ids.Length).LastAsync()).Token;
        Func<Task>[] faults =
        [
            () => HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("entities", 5)).IsSo),
            () => HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("entities", 3)).IsSo),
            () => cluster.KillAsync(3),
        ];
        Task<List<EntityChange<WalletState>>> watched = entities.States<WalletState>().WatchAllAsync("w", token).Take(ids.Length * 30).ToListAsync().AsTask();

        foreach ((int round, Func<Task> fault) in faults.Index())
        {
            await Task.WhenAll(ids.Select(async id =>
            {
                for (int i = round * 10; i < (round + 1) * 10; i++)
                {
                    Assert.Equal(i + 1, await entities.Get<Wallet>(id).AskAsync(new Add(1)));
                    await entities.Get<Wallet>(id).AskAsync(new Pass($"inbox-{id}", [$"{i:00}"]));
                    await entities.Get<Wallet>($"clock-{id}").AskAsync(new Remind($"{i:00}", 300));
                }
            }).Append(fault()));
        }

        string[] expected = [.. Enumerable.Range(0, 30).Select(i => $"{i:00}")];
        foreach (string id in ids)
        {
            Assert.Equal(expected, (await UntilAsync(entities, $"inbox-{id}", state => state!.Notes.Count >= 30))!.Notes);
            Assert.Equal(expected, (await UntilAsync(entities, $"clock-{id}", state => state!.Notes.Count >= 30))!.Notes.Order(StringComparer.Ordinal));
            Assert.Equal(expected, (await watched).Where(change => change.Id == id).Select(change => $"{change.State!.Cents - 1:00}"));
        }

        Assert.Equal(ids, (await entities.States<WalletState>().FindAsync(state => state.Owner, "anna")).Items.Keys);
    }

    [Fact]
    public async Task A_later_build_indexes_what_an_earlier_one_stored_and_survives_a_rollback()
    {
        bool isNew = false;
        await using HostCluster cluster = await New(Host.Standalone, (node, machines) => _ = isNew ? machines.AddEntity<NewWallet>("wallet") : machines.AddEntity<Wallet>("wallet"), nodes: 1).StartAsync();
        async Task<EntityClient> DeployAsync()
        {
            await cluster.KillAsync(1);
            isNew = !isNew;
            await cluster.StartAsync(1);
            return cluster.EntitiesOf(1);
        }

        await Task.WhenAll(Enumerable.Range(0, 2400).Select(i => cluster.EntitiesOf(1).Get<Wallet>($"{i:0000}").AskAsync(new Add(1 + (i % 800)))));
        EntityClient entities = await DeployAsync();
        await entities.Get<NewWallet>("0000").AskAsync(new Note("gold"));
        Assert.Equal(["0799", "1599", "2399"], (await entities.States<NewState>().FindAsync(state => state.Balance, 800)).Items.Keys);
        Assert.Equal(["0001", "0002"], (await entities.States<NewState>().FindAsync(state => state.Tier, "basic", limit: 2)).Items.Keys);

        await (await DeployAsync()).Get<Wallet>("0000").AskAsync(new Add(5000));

        Assert.Equal("gold", Assert.Single((await (await DeployAsync()).States<NewState>().FindAsync(state => state.Balance, 5001)).Items).Value.Tier);
    }

    [Fact]
    public async Task A_hosted_service_restores_states_and_keys_and_tells_watchers_that_it_went_back()
    {
        await using HostCluster old = await New(Host.Standalone, nodes: 1).StartAsync();
        (string file, string folder) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        var backup = new BackupClient(await old.ConnectAsync());
        await old.EntitiesOf(1).Get<Wallet>("a").AskAsync(new Add(1), "first");
        await BackupFile.SaveAsync(file, output => backup.WriteAsync(output));
        await old.EntitiesOf(1).Get<Wallet>("a").AskAsync(new Add(10));
        string token = (await old.EntitiesOf(1).States<WalletState>().WatchAllAsync().FirstAsync()).Token;

        ArgumentException refusal = Assert.Throws<ArgumentException>(() => BackupFile.Restore(file, folder));
        Assert.Contains("RestoreWithErased", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(folder));
        BackupFile.RestoreWithErased(file, folder);
        string settings = await File.ReadAllTextAsync(BackupFile.SettingsIn(folder)!) + "\nactorphysics.group-defaults.members = [1]";
        string database = $"Data Source=\"{Path.Combine(old.Folder, "shop.db")}\"";
        using IHost restored = await new HostBuilder().ConfigureServices(services => services.AddEntityClient().AddAkka("shop", akka => akka.AddHocon(settings, HoconAddMode.Prepend)
            .WithActorPhysics(physics => physics.AddEntity<Wallet>("wallet").ConnectionString = database))).StartAsync();
        EntityClient entities = restored.Services.GetRequiredService<EntityClient>().WithTimeout(TimeSpan.FromMinutes(2));

        Assert.Equal(1, await entities.Get<Wallet>("a").AskAsync(new Add(1), "first"));
        Assert.Equal(101, await entities.Get<Wallet>("a").AskAsync(new Add(100)));
        await FailsAsync(EntityFailure.Cliff, async () => await entities.States<WalletState>().WatchAllAsync(after: token).FirstAsync());
        await restored.StopAsync();
    }

    public sealed class NewState
    {
        [Indexed]
        [FormerName("cents")]
        public long Balance { get; set; }

        [Indexed]
        public string Tier { get; set; } = "basic";
        public List<string> Notes { get; set; } = [];
        public WalletState? Parent { get; set; }
        public string? Owner { get; set; }
        public HashSet<string> Tags { get; set; } = [];
        public DayOfWeek? Payday { get; set; }
        public DayOfWeek[] OpenOn { get; set; } = [];
    }

    public sealed class NewWallet : Entity<NewState>
    {
        public void Handle(Note note) => State.Tier = note.Text;
    }
}
