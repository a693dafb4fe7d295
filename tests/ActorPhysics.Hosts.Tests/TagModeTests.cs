using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TagModeTests
{
    [Fact]
    public async Task A_journal_with_a_tag_table_keeps_writes_across_a_restart()
    {
        await using HostCluster cluster = await new HostCluster(Host.AkkaSql, nodes: 1, "journal.tag-write-mode = TagTable").StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), new GroupId(1));
        await kv.PutAsync("key", "value"u8.ToArray());

        await cluster.KillAsync(1);
        await cluster.StartAsync(1);

        Assert.Equal("value"u8.ToArray(), (await kv.GetAsync("key")).Result.Value?.ToArray());
    }
}
