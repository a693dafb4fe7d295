using System.Collections.Concurrent;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LocalReadTests
{
    [Theory]
    [BothHosts]
    public async Task Followers_serve_each_acknowledged_change_unless_their_settings_forbid_it(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host)
        {
            Machines = (_, machines) => machines.AddEntity<Meter>("meter"),
            Overrides = node => node == 3 ? "actorphysics.entities.local-reads = off" : "",
        }.StartAsync();
        EntityClient[] nodes = [.. Enumerable.Range(1, 3).Select(cluster.EntitiesOf)];
        ConcurrentDictionary<string, bool> ends = [];
        await cluster.UntilEntitiesAreCurrentAsync();

        await HostCluster.UntilAsync(async () =>
        {
            Array.ForEach(nodes, node => TestAccess.WatchLocalReads(node, end => ends[end] = true));
            await Task.WhenAll(Enumerable.Range(0, 8).Select(id => ChangeAndReadAsync($"m{id}")));
            return ends.ContainsKey("FollowerCallServed") && ends.ContainsKey("FollowerQueryServed");
        });

        Assert.Null(nodes[2].Caller.Local);

        async Task ChangeAndReadAsync(string id)
        {
            foreach (EntityClient writer in nodes)
            {
                int count = await writer.Get<Meter>(id).AskAsync(new Advance());
                int[][] seen = await Task.WhenAll(nodes.Select(reader => ReadAsync(reader, id)));
                Assert.All(seen, counts => Assert.Equal([count, count, count], counts));
            }
        }
    }

    private static async Task<int[]> ReadAsync(EntityClient reader, string id) =>
    [
        await reader.Get<Meter>(id).AskAsync(new ReadMeter()),
        (await reader.States<MeterState>().GetAsync(id))!.Count,
        (await reader.States<MeterState>().ListAsync()).Items[id].Count,
    ];

    internal sealed record Advance : IRequest<int>;

    internal sealed record ReadMeter : IRequest<int>;

    internal sealed class MeterState
    {
        public int Count { get; set; }
    }

    internal sealed class Meter : Entity<MeterState>
    {
        public int Handle(Advance _) => ++State.Count;

        public int Handle(ReadMeter _) => State.Count;
    }
}
