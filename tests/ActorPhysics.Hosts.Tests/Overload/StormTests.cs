using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Overload;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StormTests
{
    private const int MaxBacklog = 300;

    [Theory]
    [InlineData(Host.Akka, 3)]
    [InlineData(Host.Standalone, 60)]
    public async Task A_storm_is_named_and_leaves_room_and_one_command_pauses_it(Host host, int members)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $"effects.max-backlog = {MaxBacklog}")
        {
            Machines = (_, machines) => machines.AddEntity<Member>("member").AddEntity<Reader>("reader"),
        }.StartAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        async Task<string> HealthAsync() => (await cluster.RunAsync("health")).Output;
        async Task<long> NewsOfAsync(string type, string id) =>
            (await entities.States<NewsState>(type).GetAsync(id))?.Count ?? 0;
        async Task TellReadersAsync(long times)
        {
            foreach (string id in Enumerable.Range(0, 8).Select(number => $"other{number}"))
            {
                await entities.Get<Reader>($"to-{id}").AskAsync(new Tell(id));
                await HostCluster.UntilAsync(async () => await NewsOfAsync("reader", id) == times);
            }
        }

        await cluster.UntilEntitiesAreCurrentAsync();
        await entities.Get<Member>("a").AskAsync(new News([.. Enumerable.Range(0, members).Select(id => $"{id}")]));
        await HostCluster.UntilAsync(async () => (await HealthAsync()).Contains("pause --messages-to member"));
        await TellReadersAsync(times: 1);

        Assert.NotEqual(0, (await cluster.RunAsync("outbox", "pause", "--messages-to", "membr")).ExitCode);
        string paused = await cluster.SucceedsAsync("outbox", "pause", "--messages-to", "reader", "member");
        Assert.Contains("paused the messages to 'reader'", paused);
        await cluster.SucceedsAsync("outbox", "resume", "--messages-to", "reader");
        Assert.Contains("paused: messages to 'member'", (await cluster.RunAsync("outbox")).Output);
        await cluster.SucceedsAsync("outbox", "pause", "--all");
        await entities.Get<Reader>("x").AskAsync(new Invite("y"));
        await TellReadersAsync(times: 2);
        Assert.Contains("Messages to 'member' are paused", await HealthAsync());
        Assert.Equal(0, await NewsOfAsync("member", "y"));

        await cluster.SucceedsAsync("outbox", "resume", "--messages-to", "member");
        await HostCluster.UntilAsync(async () => await NewsOfAsync("member", "y") == 1);
    }

    public sealed record News(string[] Circle);

    public sealed record Invite(string Member);

    public sealed record Tell(string Reader);

    public sealed class NewsState
    {
        public long Count { get; set; }
    }

    public sealed class Member : Entity<NewsState>
    {
        public void Handle(News news)
        {
            State.Count++;
            foreach (string other in news.Circle.Where(id => id != Id))
            {
                Send<Member>(other, news);
            }
        }
    }

    public sealed class Reader : Entity<NewsState>
    {
        public void Handle(Invite invite) => Send<Member>(invite.Member, new News([]));

        public void Handle(Tell tell) => Send<Reader>(tell.Reader, new News([]));

        public void Handle(News _) => State.Count++;
    }
}
