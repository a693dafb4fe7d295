using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosts.Tests.Bft;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests.Deployments;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class UnreadMemberTests
{
    private const string Complaint = "has no member for 'cents'";

    private static readonly GroupId Group = new(1);

    private Action<StateMachineRegistry> _build = Build<First>;

    private interface ISum
    {
        long Add(long more);
    }

    [Theory]
    [BothHosts]
    public async Task A_renamed_member_stops_the_replica_until_it_is_declared(Host host)
    {
        await using HostCluster cluster = await Cluster(host, nodes: 1).StartAsync();

        // The snapshot before the newest holds nothing, and would open.
        await AddAsync(cluster, 0);
        await DeployAsync(cluster, Build<First>);
        await AddAsync(cluster, 500);

        Assert.Contains(Complaint, await RefusalAsync(cluster, Build<Renamed>), StringComparison.Ordinal);
        await DeployAsync(cluster, Build<Declared>, isRunning: false);
        Assert.Equal(501, await AddAsync(cluster, 1));
    }

    [Theory]
    [BothHosts]
    public async Task An_operator_gives_a_member_up_without_a_new_build(Host host)
    {
        await using HostCluster cluster = await Cluster(host, nodes: 1).StartAsync();
        await AddAsync(cluster, 500);

        cluster.Overrides = _ => Settings(nodes: 1, """snapshots.drop-members = ["other:amount", "sum:cents"]""");
        await DeployAsync(cluster, Build<Renamed>);

        Assert.Equal(1, await AddAsync(cluster, 1));
    }

    [Fact]
    public async Task A_backup_is_restored_whole_or_not_at_all()
    {
        await using HostCluster old = await Cluster(Host.Standalone, nodes: 1).StartAsync();
        await AddAsync(old, 500);
        (string file, string folder) = (Path.Combine(old.Folder, "sum.backup"), Path.Combine(old.Folder, "restored"));
        await old.SucceedsAsync("backup", file);
        Assert.Equal(0, (await Cli.Tests.Cli.RunAsync("restore", file, "--data", folder)).ExitCode);
        string restore = await File.ReadAllTextAsync(Path.Combine(folder, "restore.conf"));
        _build = Build<Renamed>;
        await using HostCluster restored = Cluster(Host.Standalone, nodes: 1);
        restored.Overrides = _ => $"{Settings(nodes: 1, "")}\n{restore}";

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(restored.StartAsync);

        Assert.Contains(Complaint, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("snapshots.stop-timeout = 100 s")]
    [InlineData("snapshots { stop-timeout = 0 s, every-entries = 2 }")]
    public async Task A_member_of_a_Byzantine_group_reads_its_snapshots_whole(string snapshots)
    {
        await using HostCluster cluster = Cluster(Host.Standalone, nodes: 4);
        TestKeys keys = await TestKeys.CreateAsync(Path.Combine(cluster.Folder, "keys"), "signed");
        cluster.Overrides = node => keys.SettingsOf(node) + Settings(nodes: 4, $"cluster.id = signed\n{snapshots}", ", failure-model = byzantine");
        await cluster.StartAsync();
        await using ActorPhysicsClient client = await keys.ConnectAsync(cluster.AddressOf(1));
        var sum = new MachineClient<long, long, int, long>(client, Group);
        await HostCluster.UntilAsync(async () => await sum.ApplyAsync(500) is { Result: >= 5000 } && (await cluster.StatusAsync(1)).Groups[0].Replicas[0].Applied.Value >= 10);

        Assert.Contains(Complaint, await RefusalAsync(cluster, Build<Renamed>), StringComparison.Ordinal);
    }

    private static void Build<TSum>(StateMachineRegistry machines)
        where TSum : ISum, new() => machines.Add("sum", () => new Summing<TSum>());

    private static string Settings(int nodes, string more, string group = "") => $$"""
        actorphysics {
          config.group = 0
          groups = [{ id = 1, name = main, machine = sum, members = [{{string.Join(", ", Enumerable.Range(1, nodes))}}]{{group}} }]
          snapshots.stop-timeout = 100 s
          {{more}}
        }
        """;

    private static async Task<long> AddAsync(HostCluster cluster, long amount) =>
        (await new MachineClient<long, long, int, long>(await cluster.ConnectAsync(), Group).ApplyAsync(amount)).Result;

    private HostCluster Cluster(Host host, int nodes) => new(host, nodes) { Machines = (_, machines) => _build(machines), Overrides = _ => Settings(nodes, "") };

    private async Task DeployAsync(HostCluster cluster, Action<StateMachineRegistry> build, bool isRunning = true)
    {
        await (isRunning ? cluster.StopAsync(1) : cluster.KillAsync(1));
        _build = build;
        await cluster.StartAsync(1);
    }

    /// <summary>What node 1 says when it starts with the build: as it refuses to start, or in its status.</summary>
    private async Task<string> RefusalAsync(HostCluster cluster, Action<StateMachineRegistry> build)
    {
        string refusal = (await Record.ExceptionAsync(() => DeployAsync(cluster, build)))?.Message ?? "";
        await HostCluster.UntilAsync(async () => refusal.Length > 0 || (refusal = (await cluster.StatusAsync(1)).Groups[0].Replicas[0].StoppedBecause).Length > 0);
        return refusal;
    }

    private sealed class First : ISum
    {
        public long Cents { get; set; }

        public long Add(long more) => Cents += more;
    }

    private sealed class Renamed : ISum
    {
        public long Amount { get; set; }

        public long Add(long more) => Amount += more;
    }

    private sealed class Declared : ISum
    {
        [FormerName("cents")]
        public long Amount { get; set; }

        public long Add(long more) => Amount += more;
    }

    private sealed class Summing<TSum> : StateMachine<long, long, int, long>
        where TSum : ISum, new()
    {
        private TSum _sum = new();

        public override long Apply(in ApplyContext context, long command) => _sum.Add(command);

        public override long Query(int query) => 0;

        public override IStateCapture Capture() => StateCapture.JsonNow(_sum);

        public override void Restore(Stream snapshot) => _sum = StateCapture.ReadJson<TSum>(snapshot);
    }
}
