using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>One node starts again and again on the same data, each time with another build.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RenameTests
{
    private Action<StateMachineRegistry> _build = machines =>
        machines.AddEntity<First>("wallet").AddEntity<Unused>("unused");

    [Theory]
    [BothHosts]
    public async Task Data_under_a_former_name_never_looks_empty_and_a_rollback_goes_on_serving(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host, (_, machines) => _build(machines), nodes: 1)
            .StartAsync();
        Action<StateMachineRegistry> first = _build;
        await cluster.EntitiesOf(1).Get("wallet", "anna").AskAsync(new Enter());

        EntityClient renamedType = await DeployAsync(cluster, machines => machines.AddEntity<First>("account"));
        EntityClient frontEnd = EntityClient.Remote(await cluster.ConnectAsync());
        await IsRefusedAsync("AddEntity<First>(\"wallet\")", () => frontEnd.States<Till>("account").ListAsync());
        await IsRefusedAsync(
            "AddEntity<First>(\"wallet\")", () => renamedType.States<Till>("account").GetAsync("anna"));
        await IsRefusedAsync(
            "AddRemovedEntity(\"wallet\")", () => renamedType.Get("account", "anna").AskAsync(new Enter(), "key"));
        await IsRefusedAsync(
            "'wallet'", () => renamedType.TransactAsync(each => each.Get("account", "anna").AskAsync(new Enter())));
        Assert.Contains("'wallet'", (await cluster.RunAsync("health")).Output, StringComparison.Ordinal);

        EntityClient renamedList = await DeployAsync(cluster, machines => machines.AddEntity<Renamed>("wallet"));
        await IsRefusedAsync(
            "[RemovedMember(\"lines\")]", () => renamedList.Get("wallet", "anna").AskAsync(new Enter()));
        await IsRefusedAsync("'postings'", () => renamedList.Get("wallet", "without-items").AskAsync(new Enter()));
        Assert.Contains("'postings'", (await cluster.RunAsync("health")).Output, StringComparison.Ordinal);
        await IsRefusedAsync("'lines'",
            async () => await renamedList.Get("wallet", "anna").ReadListAsync<int>("postings").ToListAsync());

        EntityClient extended =
            await DeployAsync(cluster, machines => machines.AddEntity<Extended>("wallet").AddEntity<Unused>("added"));
        await extended.Get("wallet", "ben").AskAsync(new Enter());
        await extended.Get("added", "x").AskAsync(new Enter());

        EntityClient rolledBack = await DeployAsync(cluster, first);
        Assert.Equal(2, await rolledBack.Get("wallet", "anna").AskAsync(new Enter()));
        Assert.Equal(1, await rolledBack.Get("wallet", "ben").AskAsync(new Enter()));
        Assert.Equal(1, await rolledBack.Get("unused", "x").AskAsync(new Enter()));

        EntityClient purposeful = await DeployAsync(cluster, machines =>
            machines.AddEntity<Replaced>("wallet").AddEntity<Unused>("next").AddRemovedEntity("added")
                .AddRemovedEntity("unused"));
        Assert.Equal(1, await purposeful.Get("wallet", "anna").AskAsync(new Enter()));
        Assert.Equal(1, await purposeful.Get("next", "x").AskAsync(new Enter()));
    }

    [Fact]
    public async Task A_new_consumer_gets_earlier_events_only_if_it_says_so()
    {
        await using HostCluster cluster =
            await EntityCluster.New(Host.Standalone, (_, machines) => _build(machines), nodes: 1).StartAsync();
        await cluster.EntitiesOf(1).Get("wallet", "earlier").AskAsync(new Enter());
        EntityClient entities = await DeployAsync(cluster, _build);
        await entities.Get("wallet", "later").AskAsync(new Enter());

        Assert.Contains("ConsumerStart.NewEvents", await FirstEventAsync("mail", ConsumerStart.Unspecified),
            StringComparison.Ordinal);
        entities = await DeployAsync(cluster, _build);
        Assert.Equal("later", await FirstEventAsync("mail", ConsumerStart.NewEvents));
        Assert.Equal("earlier", await FirstEventAsync("totals", ConsumerStart.FirstEvent));

        async Task<string> FirstEventAsync(string name, ConsumerStart start) =>
            (await Assert.ThrowsAsync<InvalidOperationException>(() =>
            entities.Events<Enter>("wallet").ConsumeAsync(
                name, start, (happened, _) => throw new InvalidOperationException(happened.Id)))).Message;
    }

    private static async Task IsRefusedAsync(string advice, Func<Task> use) =>
        Assert.Contains(
            advice, await EntityCluster.FailsAsync(EntityFailure.IncompatibleState, use), StringComparison.Ordinal);

    private async Task<EntityClient> DeployAsync(HostCluster cluster, Action<StateMachineRegistry> build)
    {
        await cluster.StopAsync(1);
        _build = build;
        await cluster.StartAsync(1);
        return cluster.EntitiesOf(1);
    }

    public sealed record Enter : IRequest<long>;

    public sealed class Till
    {
        public long Entries { get; set; }
    }

    public sealed class Unused : Entity<Till>
    {
        public long Handle(Enter _) => ++State.Entries;
    }

    public sealed class First : Entity<Till>
    {
        private DurableList<int> Lines => ListOf<int>("lines");

        public long Handle(Enter enter)
        {
            this.Record(enter);
            return Append(Lines);
        }
    }

    public sealed class Renamed : Entity<Till>
    {
        private DurableList<int> Postings => ListOf<int>("postings");

        public long Handle(Enter _) => Append(Postings);
    }

    public sealed class Extended : Entity<Till>
    {
        private DurableList<int> Lines => ListOf<int>("lines");

        private DurableList<int> Notes => ListOf<int>("notes");

        public long Handle(Enter _) => Lines.Count + Append(Notes);
    }

    [RemovedMember("lines")]
    [RemovedMember("notes")]
    public sealed class Replaced : Entity<Till>
    {
        private DurableList<int> Postings => ListOf<int>("postings");

        public long Handle(Enter _) => Append(Postings);
    }

    private static long Append(DurableList<int> list)
    {
        list.Add(0);
        return list.Count;
    }
}
