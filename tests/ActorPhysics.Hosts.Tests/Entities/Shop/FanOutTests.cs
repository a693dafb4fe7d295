using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>Many timers that are due at once, and each send many messages.</summary>
public sealed class FanOutTests
{
    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Every_message_of_timers_that_wait_their_turn_arrives_once(Host host) => await RunAsync(host, lists: 40, readers: 150);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Clients_write_before_600_timers_have_sent_their_1000_messages_each() =>
        Assert.InRange(await RunAsync(Host.Akka, lists: 600, readers: 1000), 1, 300);

    /// <returns>How many timers were handled when 40 writes had ended, which began after the first.</returns>
    private static async Task<int> RunAsync(Host host, int lists, int readers)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, machines => machines.AddEntity<Mailbox>("mailbox"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1);

        // A list waits for every shard, and the command for none that is still being founded.
        await entities.States<MailboxState>().ListAsync();
        await cluster.SucceedsAsync("outbox", "pause", "$timers");
        await Task.WhenAll(Enumerable.Range(0, lists).Select(i => entities.Get<Mailbox>($"list{i}").AskAsync(new Plan(readers))));
        await cluster.SucceedsAsync("outbox", "resume", "$timers");
        await HostCluster.UntilAsync(async () => await CountAsync("list") > 0);

        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => entities.Get<Mailbox>($"other{i}").AskAsync(new Post(0))));
        int handled = await CountAsync("list");

        for (int arrived = 0; arrived < lists * readers;)
        {
            int before = arrived;
            await HostCluster.UntilAsync(async () => (arrived = await CountAsync("reader")) >= Math.Min(before + 5000, lists * readers));
        }

        Assert.Equal(Enumerable.Repeat(lists, readers), await CountsAsync("reader"));
        return handled;

        async Task<int> CountAsync(string prefix) => (await CountsAsync(prefix)).Sum();

        async Task<IEnumerable<int>> CountsAsync(string prefix) =>
            (await entities.States<MailboxState>().ListAsync(prefix, limit: 1000)).Items.Values.Select(state => state.Posts);
    }

    public sealed record Plan(int Readers);

    public sealed record Post(int Readers = 0);

    public sealed class MailboxState
    {
        public int Posts { get; set; }
    }

    public sealed class Mailbox : Entity<MailboxState>
    {
        public void Handle(Plan plan) => SetTimer("post", TimeSpan.Zero, new Post(plan.Readers));

        public void Handle(Post post)
        {
            State.Posts++;
            for (int i = 0; i < post.Readers; i++)
            {
                Send<Mailbox>($"reader{i}", new Post());
            }
        }
    }
}
