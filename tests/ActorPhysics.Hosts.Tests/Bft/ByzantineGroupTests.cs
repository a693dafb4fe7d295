using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Bft;

public sealed class ByzantineGroupTests
{
    private static readonly GroupId Signed = new(1);
    private static readonly GroupId Plain = new(3);

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_group_refuses_what_trusts_one_node_and_survives_a_lagging_member_and_a_lost_leader(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 4);
        TestKeys keys = await TestKeys.CreateAsync(Path.Combine(cluster.Folder, "keys"), "signed");
        cluster.Overrides = node => keys.SettingsOf(node) + $$"""
            actorphysics {
              cluster.id = signed
              config.group = 0
              groups = [{{TestKeys.Group}}, { id = 3, name = plain, members = [2] }]
              snapshots { every-entries = 4, chunk-bytes = 64 KiB }
            }
            """;
        await cluster.StartAsync();
        await using ActorPhysicsClient client = await keys.ConnectAsync(cluster.AddressOf(2));
        var kv = new KvClient(client, Signed);

        // Together these answers are more than one reply holds.
        await kv.PutAsync("large", new byte[300_000]);
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => kv.GetAsync("large").AsTask())), reply => Assert.Equal(300_000, reply.Result.Value!.Value.Length));
        Assert.True((await client.Transactions.ExecuteAsync([TransactionStep.Do(Signed, KvCommands.Add("n", 1))])).IsCommitted);
        await RefusesAsync(cluster, keys, client);

        // After two more checkpoints the first blocks are gone, so the member needs a snapshot.
        await cluster.KillAsync(4);
        for (int count = 0; count < 12; count++)
        {
            await kv.AddAsync("n", 1);
        }

        await cluster.StartAsync(4);
        await cluster.KillAsync(1);
        var viaHost = new KvClient(host == Host.Akka ? Akka.ActorPhysics.Get(cluster.SystemOf(3)).Client : client, Signed);
        Assert.Equal("14", Encoding.UTF8.GetString((await viaHost.AddAsync("n", 1, timeout: CommandLine.Patience)).Result.Value!.Value.Span));

        CliResult verified = await CommandLine.RunAsync("verify", cluster.DataOf(1), "--public-keys", keys.PublicKeys);
        Assert.Matches("group 1: .* [1-9][0-9]* consistent, 0 contradicted", verified.ToString());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Answers_that_together_exceed_a_frame_of_Akka_Remote_arrive_one_by_one()
    {
        await using var cluster = new HostCluster(Host.AkkaSql, nodes: 4);
        TestKeys keys = await TestKeys.CreateAsync(Path.Combine(cluster.Folder, "keys"), "signed");
        cluster.Overrides = node => keys.SettingsOf(node) + $$"""
            akka.remote.dot-netty.tcp.maximum-frame-size = 128000b
            actorphysics { cluster.id = signed, config.group = 0, groups = [{{TestKeys.Group}}] }
            """;
        await cluster.StartAsync();
        var kv = new KvClient(Akka.ActorPhysics.Get(cluster.SystemOf(3)).Client, Signed);
        await kv.PutAsync("large", new byte[40_000], timeout: CommandLine.Patience);

        var replies = await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => kv.GetAsync("large", timeout: CommandLine.Patience).AsTask()));

        Assert.All(replies, reply => Assert.Equal(40_000, reply.Result.Value!.Value.Length));
    }

    [Theory]
    [InlineData("group-defaults.failure-model = byzantine", "at least 4 members")]
    [InlineData("group-defaults.failure-model = byzantine", "needs public-keys")]
    [InlineData("group-defaults { failure-model = byzantine, storage = disk }", "storage = memory")]
    [InlineData("group-defaults.failure-model = byzantine, journal.kind = memory", "votes must survive")]
    [InlineData("group-defaults.failure-model = byzantine, config.group = 1", "config group cannot be Byzantine")]
    [InlineData("spaces = [{ name = s, failure-model = byzantine }]", "space cannot be Byzantine")]
    public void Unsafe_settings_are_refused(string settings, string reason) =>
        Assert.Contains(reason, Assert.Throws<ConfigurationException>(() => NodeOptions.FromText($"actorphysics {{ {settings} }}")).Message, StringComparison.Ordinal);

    private static async Task RefusesAsync(HostCluster cluster, TestKeys keys, ActorPhysicsClient client)
    {
        await using ActorPhysicsClient member = await keys.ConnectAsync(cluster.AddressOf(2), signer: "n1");
        ActorPhysicsClient keyless = await cluster.ConnectAsync();
        (byte[] add, byte[] get) = (KvCommands.Add("n", 1), KvQueries.Get("n"));
        (string Reason, Func<Task> Call)[] cases =
        [
            ("only signed requests", () => keyless.WriteAsync(Signed, add).AsTask()),
            ("not listed as a client", () => member.WriteAsync(Signed, add).AsTask()),
            ("follower read would trust", () => keyless.ReadAsync(Signed, get, ReadLevel.Follower).AsTask()),
            ("lease read would trust", () => client.ReadAsync(Signed, get, ReadLevel.Lease).AsTask()),
            ("no weak writes", () => client.WriteWeakAsync(Signed, add)),
            ("lead in turn", () => client.TransferLeadershipAsync(Signed, new NodeId(3))),
            ("fixed by its settings", () => new MembershipClient(client, Signed).RemoveAsync(new NodeId(4))),
            ("needs a client's credentials", () => new BackupClient(keyless).WriteAsync(Stream.Null)),
            ("no transaction with other groups", () => client.Transactions.ExecuteAsync([TransactionStep.Do(Signed, add), TransactionStep.Do(Plain, add)])),
        ];
        foreach ((string reason, Func<Task> call) in cases)
        {
            Assert.Contains(reason, (await Assert.ThrowsAsync<RequestRefusedException>(call)).Message, StringComparison.Ordinal);
        }

        Assert.Equal(KvOutcome.NotFound, (await new KvClient(client, Plain).GetAsync("n")).Result.Outcome);
    }
}
