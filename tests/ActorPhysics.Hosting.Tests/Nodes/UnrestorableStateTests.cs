using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class UnrestorableStateTests
{
    private const string Settings = "groups = [ { id = 1, name = sum, machine = sum } ], snapshots.every-entries = 5";

    [Fact]
    public async Task The_log_is_kept_behind_a_snapshot_that_does_not_restore()
    {
        await using TestCluster cluster = await new TestCluster(nodes: 1, Settings, _ => Register<int>()).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        for (int i = 0; i < 20; i++)
        {
            await FragileCounter.Of(client).ApplyAsync(1);
        }

        await cluster.Log.SeesAsync("a snapshot could not be written");
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);

        Assert.Equal(21, (await FragileCounter.Of(await cluster.ConnectAsync()).ApplyAsync(1)).Result);
    }

    [Fact]
    public async Task A_lossy_type_stops_a_new_group_and_only_warns_a_group_with_data()
    {
        StateMachineRegistry machines = Register<Lossy>();
        await using var cluster = new TestCluster(nodes: 1, Settings, _ => machines);
        for (int attempt = 0; attempt < 2; attempt++)
        {
            await using Node refused = cluster.Make(cluster.OptionsOf(1));
            Assert.Contains("Lossy.Key", (await Assert.ThrowsAsync<NodeStartException>(() => refused.StartAsync())).Message, StringComparison.Ordinal);
        }

        machines = Register<int>();
        await cluster.StartAsync(1);
        await FragileCounter.Of(await cluster.ConnectAsync()).ApplyAsync(5);
        await cluster.StopAsync(1);

        machines = Register<Lossy>();
        await cluster.StartAsync(1);
        await cluster.Log.SeesAsync("Lossy.Key");
        Assert.Equal(6, (await FragileCounter.Of(await cluster.ConnectAsync()).ApplyAsync(1)).Result);
    }

    [Fact]
    public async Task An_object_member_stops_a_new_group_of_a_program_that_expects_no_json_element()
    {
        await using var cluster = new TestCluster(nodes: 1, Settings, _ => Register<Untyped>());
        await using Node refused = cluster.Make(cluster.OptionsOf(1));
        Assert.Contains("Untyped.Value", (await Assert.ThrowsAsync<NodeStartException>(() => refused.StartAsync())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_space_with_a_lossy_type_names_the_member_and_lets_the_node_restart()
    {
        const string WithSpace = """
            groups = [ { id = 1, name = config, machine = config, members = [1] } ]
            config.group = 1
            spaces = [ { name = sums, machine = sum, shards = 1, replicas = 1 } ]
            """;
        await using TestCluster cluster = await new TestCluster(nodes: 1, WithSpace, _ => Register<Lossy>()).StartAsync();
        await cluster.Log.SeesAsync("would lose data: Lossy.Key");

        await cluster.StopAsync(1);
        Assert.Null(await Record.ExceptionAsync(() => cluster.StartAsync(1)));
    }

    [Fact]
    public async Task An_empty_replica_with_a_lossy_type_joins_a_group_with_data()
    {
        StateMachineRegistry machines = Register<int>();
        await using var cluster = new TestCluster(nodes: 2, "groups = [ { id = 1, name = sum, machine = sum, members = [1] } ]", _ => machines);
        await cluster.StartAsync(1);
        machines = Register<Lossy>();
        await cluster.StartAsync(2);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await FragileCounter.Of(client).ApplyAsync(5);

        MembershipResult replaced = await new MembershipClient(client, TestCluster.FirstGroup).ReplaceAsync(new NodeId(1), new NodeId(2), timeout: TimeSpan.FromSeconds(60));

        Assert.Equal(MembershipOutcome.Done, replaced.Outcome);
        await cluster.Log.SeesAsync("Lossy.Key");
        Assert.Equal(6, (await FragileCounter.Of(client).ApplyAsync(1)).Result);
    }

    private static StateMachineRegistry Register<TQuery>() => StateMachineRegistry.WithBuiltIns().Add("sum", () => new ForgetfulSum<TQuery>());

    private sealed record Untyped(object Value);

    private sealed record Lossy(IComparable Key);

    private sealed class ForgetfulSum<TQuery> : StateMachine<int, int, TQuery, int>
    {
        private int _sum;

        public override int Apply(in ApplyContext context, int command) => _sum += command;

        public override int Query(TQuery query) => _sum;

        public override IStateCapture Capture() => StateCapture.Json(_sum);

        public override void Restore(Stream snapshot) => _sum = StateCapture.ReadJson<int>(snapshot) / 2;
    }
}
