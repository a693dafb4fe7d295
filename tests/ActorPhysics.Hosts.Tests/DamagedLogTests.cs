using System.Security.Cryptography;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Entities.People;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

/// <summary>An Akka.NET node whose write-ahead log has lost events.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DamagedLogTests
{
    private const int PageBytes = 4096;
    private const string Secret = "Zq8Xw4Zq8Xw4Zq8Xw4Zq8Xw4Zq8Xw4";

    // A leader misses a member after some election timeouts, and later still if the group is silent.
    private const string Shard = """
        spaces = [ { name = entities, machine = entities, shards = 1, replicas = 3, storage = disk } ]
        protocol.election-timeout { min = 500 ms, max = 700 ms }
        protocol.quiescence.enabled = false
        """;

    private static readonly Dictionary<string, Action<string>> Damages = new(StringComparer.Ordinal)
    {
        ["last write"] = log => Edit(Written(log)[^1], bytes => bytes.AsSpan(LastPageOf(bytes), 512).Clear()),
        ["registry"] = log => Array.ForEach(Written(log), file => Edit(file, bytes => bytes.AsSpan(PageBytes, LastPageOf(bytes)).Fill(0x55))),
        ["promises too"] = log => Array.ForEach([.. Directory.GetFiles(log, "promises.*"), .. Written(log)], file => Edit(file, Array.Reverse<byte>)),
        ["cut segment"] = log => Cut(Written(log)[^1]),
        ["missing segments"] = log => Array.ForEach(Written(log), File.Delete),
        ["missing log"] = log => Array.ForEach(Directory.GetFiles(log), File.Delete),
    };

    [Fact]
    public async Task The_node_rejoins_without_a_vote_of_its_old_replicas_and_keeps_its_files_until_a_scrub()
    {
        await using Town town = await Town.StartAsync(Host.Akka, nodes: 3, Shard);
        HostCluster cluster = town.Cluster;
        foreach (string name in new[] { Secret, "a later write, which the damage may hit" })
        {
            await town.KeepAsync("anna", Place.State, name);
            await UntilAsync(() => Task.FromResult(FileSearch.Find(LogOf(cluster, 3), name).Any()));
        }

        await RepairAsync(cluster, "last write", groups: 3);

        // On a disk that is merely empty, a replica takes part until a peer tells it that its storage went back.
        Assert.All((await cluster.StatusAsync(3)).Groups, group => Assert.Contains(
            "the journal is gone", group.Replicas.First(replica => replica.Role == ReplicaRole.Retired).StoppedBecause, StringComparison.Ordinal));
        Assert.NotEmpty(FileSearch.Find(KeptOf(cluster, 3), Secret));
        await town.ForgetAsync("anna");
        await cluster.SucceedsAsync("entities", "scrub");
        Assert.Empty(town.FilesWith(Secret));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Every_kind_of_damage_is_repaired_after_a_split_and_the_files_go_by_the_deadline()
    {
        await using Town town = await Town.StartAsync(Host.Akka, nodes: 3, $"{Shard}\nsnapshots.every-entries = 5, entities.erasure-deadline = 30 s");
        HostCluster cluster = town.Cluster;
        var control = new ControlClient(await cluster.ConnectAsync());
        await UntilAsync(async () => (await control.SplitIntoAsync("entities", 2)).IsSo);
        foreach (string damage in Damages.Keys)
        {
            await town.KeepAsync(damage, Place.State, damage);
            await RepairAsync(cluster, damage, groups: 4);
        }

        await cluster.KillAsync(2);
        Assert.Equal<string?>(Damages.Keys, await Task.WhenAll(Damages.Keys.Select(town.NameOfAsync)));
        Assert.True(Directory.Exists(KeptOf(cluster, 3)));
        await town.ForgetAsync("registry");
        await UntilAsync(() => Task.FromResult(!Directory.Exists(KeptOf(cluster, 3))));
    }

    [Fact]
    public async Task A_single_node_changes_nothing_whatever_the_damage()
    {
        await using Town town = await Town.StartAsync(Host.Akka, settings: "snapshots.every-entries = 2");
        HostCluster cluster = town.Cluster;
        await town.KeepAsync("anna", Place.State, Secret);
        await UntilAsync(() => Task.FromResult(Directory.GetFiles(Path.Combine(cluster.DataOf(1), "snapshots")).Length > 1));
        await cluster.KillAsync(1);
        var intact = Directory.GetFiles(LogOf(cluster, 1)).Select(file => (Path: file, Bytes: File.ReadAllBytes(file))).ToList();
        foreach (Action<string> damage in Damages.Values)
        {
            damage(LogOf(cluster, 1));
            await AssertRefusesAsync(cluster, 1, "name no other node");
            intact.ForEach(file => File.WriteAllBytes(file.Path, file.Bytes));
        }

        // An intact log needs no second copy.
        Array.ForEach(Directory.GetFiles(LogOf(cluster, 1), "promises.*"), file => Edit(file, Array.Reverse<byte>));
        await cluster.StartAsync(1);
        Assert.Equal(Secret, await town.NameOfAsync("anna"));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Two_damaged_nodes_of_three_change_nothing_until_one_is_intact_again()
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka).StartAsync();
        await cluster.UntilRegisteredAsync();
        ReplicaId[] before = await UntilVotesAsync(cluster, groups: 2, former: []);
        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));
        string segment = Written(LogOf(cluster, 2))[^1];
        byte[] intact = await File.ReadAllBytesAsync(segment);
        Damages["last write"](LogOf(cluster, 2));
        Damages["last write"](LogOf(cluster, 3));

        await AssertRefusesAsync(cluster, 2, "has no leader with a quorum");
        await AssertRefusesAsync(cluster, 3, "has no leader with a quorum");

        await File.WriteAllBytesAsync(segment, intact);
        await Task.WhenAll(Task.Run(() => cluster.StartAsync(3)), cluster.StartAsync(2));
        await UntilVotesAsync(cluster, groups: 2, before);
        Assert.False(Directory.Exists(KeptOf(cluster, 2)));
    }

    [Theory]
    [Trait(TestLevel.Name, TestLevel.Full)]
    [InlineData("--shards 3 --replicas 1", "group 'lone/")]
    [InlineData("--mode causal", "the causal space 'lone'")]
    public async Task A_node_that_may_have_the_only_copy_changes_nothing(string space, string reason)
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync(["spaces", "create", "lone", .. space.Split(' ')]);
        await cluster.KillAsync(3);
        Damages["registry"](LogOf(cluster, 3));

        await AssertRefusesAsync(cluster, 3, reason);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_cluster_that_was_founded_again_is_no_source()
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka).StartAsync();
        await cluster.UntilRegisteredAsync();
        await Task.WhenAll(cluster.WipeAsync(1), cluster.WipeAsync(2), cluster.KillAsync(3));
        Damages["last write"](LogOf(cluster, 3));
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));

        await AssertRefusesAsync(cluster, 3, "never heard of n3");
    }

    private static async Task RepairAsync(HostCluster cluster, string damage, int groups)
    {
        ReplicaId[] before = await UntilVotesAsync(cluster, groups, former: []);
        await cluster.KillAsync(3);
        Damages[damage](LogOf(cluster, 3));
        string[] damaged = HashesOf(LogOf(cluster, 3));

        await Task.Run(() => cluster.StartAsync(3));

        await UntilVotesAsync(cluster, groups, before);
        Assert.Equal(damaged, HashesOf(Path.Combine(Directory.GetDirectories(KeptOf(cluster, 3)).Max(StringComparer.Ordinal)!, "events")));
    }

    /// <summary>Waits until node 3 is ready, and votes in every group with another replica than the former one. Returns those replicas.</summary>
    private static async Task<ReplicaId[]> UntilVotesAsync(HostCluster cluster, int groups, ReplicaId[] former)
    {
        ReplicaId[] voters = [];
        await UntilAsync(async () =>
        {
            NodeStatus status = await cluster.StatusAsync(3);
            voters = [.. LocalReplica.AllOf(status).Where(Votes).Select(replica => replica.Status.Replica)];
            return voters.Length == groups && voters.Zip(former, (now, before) => now != before).All(isNew => isNew)
                && Health.OfNode(status).Level == HealthLevel.Healthy;
        });
        return voters;

        static bool Votes(LocalReplica replica) => replica.Group.Configuration is { Stage: MembershipStage.Settled } configuration
            && configuration.Find(replica.Status.Replica) is { Role: MemberRole.Voter };
    }

    /// <summary>The first starts may name another reason, while the other nodes elect their leaders.</summary>
    private static async Task AssertRefusesAsync(HostCluster cluster, int node, string reason)
    {
        string[] before = HashesOf(cluster.DataOf(node));
        cluster.Overrides = _ => "actorphysics.wal.repair-timeout = 1 s";
        await UntilAsync(async () =>
        {
            Exception? refusal = await Record.ExceptionAsync(() => Task.Run(() => cluster.StartAsync(node)));
            await cluster.KillAsync(node);
            return Assert.IsType<JournalUnfitException>(refusal).Message.Contains(reason, StringComparison.Ordinal);
        });
        cluster.Overrides = _ => "";
        Assert.Equal(before, HashesOf(cluster.DataOf(node)));
    }

    private static string LogOf(HostCluster cluster, int node) => Path.Combine(cluster.DataOf(node), "events");

    private static string KeptOf(HostCluster cluster, int node) => Path.Combine(cluster.DataOf(node), "damaged");

    private static string[] HashesOf(string folder) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal)
            .Select(file => $"{Path.GetRelativePath(folder, file)} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}")
            .Where(line => !line.StartsWith("reserve ", StringComparison.Ordinal)),
    ];

    private static string[] Written(string log) =>
    [
        .. Directory.GetFiles(log, "*.segment").Where(file => File.ReadAllBytes(file).AsSpan().ContainsAnyExcept((byte)0))
            .Order(StringComparer.Ordinal),
    ];

    private static int LastPageOf(byte[] segment) => segment.AsSpan().LastIndexOfAnyExcept((byte)0) / PageBytes * PageBytes;

    private static void Cut(string segment)
    {
        byte[] bytes = File.ReadAllBytes(segment);
        File.WriteAllBytes(segment, bytes.AsSpan(0, LastPageOf(bytes)));
    }

    private static void Edit(string file, Action<byte[]> edit)
    {
        byte[] bytes = File.ReadAllBytes(file);
        edit(bytes);
        File.WriteAllBytes(file, bytes);
    }
}
