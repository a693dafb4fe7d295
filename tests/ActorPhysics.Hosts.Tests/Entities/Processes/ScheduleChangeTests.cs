using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ScheduleChangeTests
{
    private const string EverySecond = "* * * * * *";

    private static readonly string Yearly = $"0 0 1 {DateTime.UtcNow.AddMonths(6).Month} *";

    [Fact]
    public async Task Beside_a_canary_the_times_and_the_message_are_those_of_the_leader()
    {
        // With several shards, the planner would move their leaders back.
        const string OneShard =
            "spaces = [ { name = entities, machine = entities, shards = 1, replicas = 3, storage = disk } ]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, settings: OneShard)
        {
            Machines = (node, machines) => machines.AddEntity<Bill>("bill")
                .AddSchedule<Bill>("fee", node == 3 ? EverySecond : Yearly, "UTC", _ => (node == 3 ? "often" : "yearly", new Discount(1))),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();

        await LeadAsync(node: 3, EverySecond);
        await LeadAsync(node: 1, Yearly);
        await LeadAsync(node: 3, EverySecond);

        Assert.Null(await BillsOf(cluster).GetAsync("yearly"));

        Task LeadAsync(ulong node, string times) => HostCluster.UntilAsync(async () =>
        {
            foreach (var shard in (await cluster.StatusAsync(1)).Groups.Where(group => group.Name.StartsWith("entities", StringComparison.Ordinal)))
            {
                await HostCluster.UntilLeadsAsync(client, shard.Group, new NodeId(node));
            }

            return (await cluster.EntitiesOf(1).States<ScheduleState>().GetAsync("fee"))?.Cron == times
                && await BillsOf(cluster).GetAsync("often") is not null;
        });
    }

    [Theory]
    [BothHosts]
    public async Task New_times_count_while_an_old_time_is_unsent_and_that_gets_no_new_message(Host host)
    {
        string times = EverySecond;
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "effects.max-backoff = 1 s")
        {
            Machines = (_, machines) => machines.AddEntity<Bill>("bill").AddSchedule<Bill>(
                "fee", times, "UTC", _ => times == Yearly ? ("yearly", new Discount(1)) : throw new InvalidOperationException("a bug")),
        }.StartAsync();
        await HostCluster.UntilAsync(async () => await FailuresAsync() is [_, ..]);

        await cluster.KillAsync(1);
        times = Yearly;
        await cluster.StartAsync(1);
        await HostCluster.UntilAsync(async () => await FailuresAsync() is [{ Request: "ScheduleNotice", IsGivenUp: true }]
            && (await cluster.RunAsync("entities", "get", "actorphysics.schedule", "fee")).Output.Contains(Yearly, StringComparison.Ordinal));

        Assert.Null(await BillsOf(cluster).GetAsync("yearly"));
        Assert.Contains("not sent", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);

        async Task<IReadOnlyList<FailingWork>> FailuresAsync() => (await cluster.EntitiesOf(1).ReadFailuresAsync("actorphysics.schedule")).Items;
    }

    private static EntityStates<BillState> BillsOf(HostCluster cluster) => cluster.EntitiesOf(1).States<BillState>();
}
