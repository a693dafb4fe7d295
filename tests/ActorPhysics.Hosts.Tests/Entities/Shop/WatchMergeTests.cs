using System.Text;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class WatchMergeTests
{
    [Fact]
    public async Task A_watch_goes_on_after_a_merge_with_a_shard_that_has_trimmed_later_changes()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Sheet>("sheet"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        EntityStates<SheetState> sheets = entities.States<SheetState>();
        ShardMap map = await entities.Caller.MapAsync(Customers.Patience, default);
        string busy = "abcdef".Select(id => $"{id}").First(id => map.Find(KeyOf(id)).Group != map.Find(KeyOf("quiet")).Group);
        await entities.Get<Sheet>("quiet").AskAsync(new Fill('a', Length: 1));
        await entities.Get<Sheet>(busy).AskAsync(new Fill('a', Length: 1));
        string ofOne = (await sheets.WatchAsync("quiet").FirstAsync()).Token;
        string lagging = (await sheets.WatchAsync(busy).FirstAsync()).Token;
        string laggingOfAll = (await sheets.WatchAllAsync().ElementAtAsync(1)).Token;
        for (int i = 0; i < 48; i++)
        {
            await entities.Get<Sheet>(busy).AskAsync(new Fill((char)('a' + (i % 26)), Length: 200_000));
        }

        string ofAll = (await sheets.WatchAllAsync().ElementAtAsync(1)).Token;
        var control = new ControlClient(await cluster.ConnectAsync());
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("entities", 1)).IsSo);

        // The merged shard goes on trimming.
        await entities.Get<Sheet>("quiet").AskAsync(new Fill('b', Length: 1));
        await entities.Get<Sheet>(busy).AskAsync(new Fill('z', Length: 250_000));

        Assert.Equal("b", (await sheets.WatchAsync("quiet", ofOne).FirstAsync()).State!.Text);
        Assert.Equal("b", (await sheets.WatchAllAsync(after: ofAll).FirstAsync()).State!.Text);
        await EntityCluster.FailsAsync(EntityFailure.Cliff, () => sheets.WatchAsync(busy, lagging).FirstAsync().AsTask());
        await EntityCluster.FailsAsync(EntityFailure.Cliff, () => sheets.WatchAllAsync(after: laggingOfAll).FirstAsync().AsTask());

        static byte[] KeyOf(string id) => Encoding.UTF8.GetBytes($"sheet/{id}");
    }

    public sealed record Fill(char Letter, int Length);

    public sealed class SheetState
    {
        public string Text { get; set; } = "";
    }

    public sealed class Sheet : Entity<SheetState>
    {
        public void Handle(Fill fill) => State.Text = new string(fill.Letter, fill.Length);
    }
}
