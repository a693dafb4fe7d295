using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Hosting.Tests.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Hosting.Tests.Backup;

/// <summary>Backups of real nodes at awkward moments.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class BackupTests : IDisposable
{
    private const string TwoGroups = "groups = [ { id = 1, name = one }, { id = 2, name = two } ]\n";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-backup-");

    private string Saved => Path.Combine(_folder.FullName, "backup");

    private string Target => Path.Combine(_folder.FullName, "restored");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_resume_when_the_backup_stalls_and_its_cut_is_then_refused(bool isRestorePoint)
    {
        // An entry with digests could otherwise be under way during the short pause.
        await using TestCluster cluster = await new TestCluster(nodes: 1, "result-check.mode = off").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.PutAsync("key", "before");
        var cut = new ClusterCut(client, CancellationToken.None) { PositionsOnly = isRestorePoint };
        Assert.True(await cut.CaptureAsync(pauseMs: 100));

        await client.PutAsync("key", "after");

        Assert.Null(await cut.ConfirmAsync());
        Assert.Equal("the leader or the state changed in group 1.", cut.Trouble);
    }

    [Fact]
    public async Task The_config_groups_pause_ends_for_a_primarys_claim_and_for_no_other_command()
    {
        const string groups = "config { group = 9 }\ngroups = [ { id = 9, name = config, machine = config, members = [1] }, { id = 1, name = one, members = [1] } ]";
        await using TestCluster cluster = await new TestCluster(nodes: 1, groups).StartAsync();
        await cluster.LeaderAsync(group: 9);
        await cluster.LeaderAsync(group: 1);
        NodeCore node = cluster[1].Core;
        var config = new GroupId(9);
        void Ask(RequestKind kind, byte[] operation) => node.Requests.Ask(node.Id, config, kind, operation, TimeSpan.FromSeconds(30), _ => { });
        (int Config, int Data) PausesAfter(byte[] command)
        {
            Ask(RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = CommandKind.User, Payload = command }));
            return (node.Replicas.ActorOf(config)!.Engine.Pauses, node.Replicas.ActorOf(TestCluster.FirstGroup)!.Engine.Pauses);
        }

        // All in one turn of the loop, so that the pause cannot end by itself.
        (int, int)[] pauses = await cluster[1].OnLoopAsync(() =>
        {
            Ask(RequestKind.Backup, new BackupRequest(BackupStep.Capture, Cut: 1, PauseMs: 1000).Encode());
            return new[]
            {
                PausesAfter(ConfigCodec.Encode(new DeleteSpace("none"))),
                PausesAfter(Google.Protobuf.MessageExtensions.ToByteArray(new Wire.Protos.Config.ConfigCommand { ClaimPrimary = new() { Group = 77, Claimant = 1 } })),
            };
        });

        Assert.Equal([(1, 1), (0, 1)], pauses);
    }

    [Fact]
    public async Task A_cut_is_refused_when_another_leader_wrote_meanwhile()
    {
        await using TestCluster cluster = await new TestCluster(settings: SteadyLeader.Settings).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await client.PutAsync("key", "before");
        await cluster.SettledStatesAsync();
        ClusterCut cut = null!;
        await TestCluster.UntilAsync(() => (cut = new ClusterCut(client, CancellationToken.None)).CaptureAsync(pauseMs: 4000));

        await client.TransferLeadershipAsync(TestCluster.FirstGroup, new NodeId((ulong)(await cluster.LeaderAsync() % 3) + 1));
        await client.PutAsync("key", "after");

        Assert.Null(await cut.ConfirmAsync());
    }

    [Fact]
    public async Task A_group_whose_nodes_are_all_down_fails_the_backup_without_a_pause()
    {
        await using var cluster = new TestCluster(nodes: 2, "groups = [ { id = 1, name = one, members = [1] }, { id = 2, name = two, members = [2] } ]");
        await cluster.StartAsync(1);
        await cluster.LeaderAsync();
        var cut = new ClusterCut(await cluster.ConnectAsync(1), CancellationToken.None);

        Assert.Null(await cut.TakeAsync(pauseMs: 1000));

        Assert.StartsWith("no leader answers for group 2.", cut.Trouble, StringComparison.Ordinal);
        Assert.False(cut.HasPaused);
    }

    [Fact]
    public async Task The_backup_starts_again_when_its_source_dies_and_the_restored_group_takes_new_members()
    {
        await using TestCluster old = await new TestCluster().StartAsync();
        ActorPhysicsClient client = await old.ConnectAsync();
        string value = new('v', 300_000);
        await client.PutAsync("key", value);
        var killed = new Lazy<Task>(() => Task.Run(async () => await old.KillAsync(await old.LeaderAsync())));

        await BackupFile.SaveAsync(Saved, output => new BackupClient(client).WriteAsync(output, new WaitFor(killed)));

        await using TestCluster restored = await new TestCluster(nodes: 2, Restore() + "group-defaults.members = [1]").StartAsync();
        ActorPhysicsClient reader = await restored.ConnectAsync();
        Assert.Equal(value, (await reader.GetAsync("key")).Result);
        await new MembershipClient(reader, TestCluster.FirstGroup).AddAsync(new NodeId(2));
        IReadOnlyList<byte[]> states = await restored.SettledStatesAsync();
        Assert.Equal(states[0], states[1]);
    }

    [Fact]
    public async Task Owed_and_prepared_effects_keep_their_keys_and_new_ones_get_new_keys_and_higher_tokens()
    {
        ConcurrentDictionary<string, EffectDelivery> before = [], after = [];
        await using TestCluster old = await StartPayingAsync(TwoGroups + "transactions.in-doubt-after = 1 h", before, DeliveryResult.Failed("the answer was lost"));
        ActorPhysicsClient client = await old.ConnectAsync();
        await client.WriteAsync(TestCluster.FirstGroup, "\"owed\""u8.ToArray());
        var id = new TransactionId(new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), 1);
        PartAnchor[] parts = [new("", new GroupId(1), default), new("", new GroupId(2), default)];
        for (uint part = 0; part < 2; part++)
        {
            var order = new PartOrder(new TransactionPartId(id, new PartNumber(part)), default, [], [Encoding.UTF8.GetBytes($"\"part {part}\"")], [.. parts]);
            await new ClientTransactionCarrier(client).OrderAsync(parts[part], CommandKind.Prepare, TransactionCodec.Encode(order), Deadline.Long, default);
        }

        await SaveAsync(client);
        Assert.True((await client.Transactions.AskAsync(new(id, [.. parts]))).IsCommitted);
        await client.WriteAsync(TestCluster.FirstGroup, "\"lost\""u8.ToArray());
        await using TestCluster restored = await StartPayingAsync(Restore() + "transactions.in-doubt-after = 20 ms", after, DeliveryResult.Delivered);
        ActorPhysicsClient admin = await restored.ConnectAsync();
        await admin.WriteAsync(TestCluster.FirstGroup, "\"new\""u8.ToArray());
        await new RewindClient(admin).ReleaseAllAsync("bank");

        await TestCluster.UntilAsync(() => Task.FromResult(before.Count == 4 && after.Count == 4));

        Assert.All(["owed", "part 0", "part 1"], name => Assert.Equal(before[name].IdempotencyKey, after[name].IdempotencyKey));
        Assert.NotEqual(before["lost"].IdempotencyKey.Incarnation, after["new"].IdempotencyKey.Incarnation);
        Assert.True(before["lost"].Token.Generation < after["owed"].Token.Generation);
    }

    [Fact]
    public async Task A_split_that_was_half_done_is_finished_by_the_restored_cluster()
    {
        const string Spaces = "group-defaults.members = [1], config { group = 1, report-interval = 50 ms }, groups = [ { id = 1, name = config, machine = config } ]\n";
        await using TestCluster old = await new TestCluster(nodes: 1, Spaces + "handoffs { piece-bytes = 4 KiB, max-bytes-per-second = 64 KiB }").StartAsync();
        ActorPhysicsClient client = await old.ConnectAsync();
        var settings = new SpaceSettings { Name = "s", Specification = "kv", Replicas = 1 };
        await TestCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(settings)).IsSo);
        var space = new KvSpaceClient(client, "s");
        for (int key = 0; key < 20; key++)
        {
            await space.PutAsync($"key {key}", new byte[100_000 + key]);
        }

        await client.DecideAsync(new SplitShard("s", (await space.Space.MapAsync()).Shards[0].Id, null), Deadline.Long, default);
        await TestCluster.UntilAsync(async () => (await old[1].GetStatusAsync()).Groups.Any(group => group.Ownership?.Incoming is not null));
        await SaveAsync(client);

        await using TestCluster restored = await new TestCluster(nodes: 2, Spaces + Restore()).StartAsync();
        client = await restored.ConnectAsync();
        space = new KvSpaceClient(client, "s");
        for (int key = 0; key < 20; key++)
        {
            Assert.Equal(100_000 + key, (await space.GetAsync($"key {key}")).Result.Value?.Length);
        }

        // The old cluster may have given the next ids to groups of its own.
        Assert.True((await new ControlClient(client).SplitIntoAsync("s", 3)).IsSo);
        Assert.Single((await new ControlClient(client).DescribeAsync("s"))!.Map.Shards, shard => shard.Group.Value > 1UL << 50);
    }

    [Fact]
    public async Task An_open_transaction_with_a_skipped_space_is_named_and_holds_no_key_after_the_restore()
    {
        const string Groups = "group-defaults.members = [1], config { group = 2, report-interval = 50 ms }, groups = [ { id = 1, name = one }, { id = 2, name = config, machine = config } ]\n";
        await using TestCluster old = await new TestCluster(nodes: 1, Groups + "transactions.in-doubt-after = 1 h").StartAsync();
        ActorPhysicsClient client = await old.ConnectAsync();
        await TestCluster.UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(new SpaceSettings { Name = "s", Specification = "kv", Replicas = 1 })).IsSo);
        await client.PutAsync("key", "1");
        PartAnchor[] parts = [new("s", GroupCharter.FirstMadeGroup, default), new("", TestCluster.FirstGroup, default)];
        var id = new TransactionPartId(new TransactionId(new((ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()), 1), new PartNumber(1));
        var order = new PartOrder(id, default, [], [Wire.Machines.KvCommands.Add("key", 1)], [.. parts]);
        await new ClientTransactionCarrier(client).OrderAsync(parts[1], CommandKind.Prepare, TransactionCodec.Encode(order), Deadline.Long, default);

        await BackupFile.SaveAsync(
            Saved, output => new BackupClient(client) { SkippedSpaces = ["s"], RequiresComplete = false }.WriteAsync(output));

        Assert.Equal("space 's' is skipped: a restore may drop the other parts of its open transactions", Assert.Single(BackupFile.Verify(Saved).Gaps).ToString());
        await using TestCluster restored = await new TestCluster(nodes: 1, Groups + Restore() + "transactions.in-doubt-after = 20 ms").StartAsync();
        Assert.Equal("1", (await (await restored.ConnectAsync()).GetAsync("key")).Result);
    }

    [Fact]
    public async Task A_node_does_not_start_empty_when_its_settings_or_files_do_not_fit_the_backup()
    {
        await using TestCluster old = await new TestCluster(nodes: 1, TwoGroups).StartAsync();
        await SaveAsync(await old.ConnectAsync());
        string settings = Restore();

        await IsRefusedAsync("cluster.id = test", "cluster.id = restored-");
        await IsRefusedAsync("groups = [ { id = 1, name = one } ]", "{ id = 2, name = two, machine = kv }");
        string state = Path.Combine(Target, "restore", "2.state");
        await File.WriteAllBytesAsync(state, (await File.ReadAllBytesAsync(state))[..^1]);
        await IsRefusedAsync("", "Group 2 cannot be restored");
        Directory.Delete(Path.Combine(Target, "restore"), recursive: true);
        await IsRefusedAsync("", "remove the setting cluster.restore-from");

        async Task IsRefusedAsync(string edit, string message)
        {
            await using var cluster = new TestCluster(nodes: 1, settings + edit);
            Assert.Contains(message, (await Assert.ThrowsAsync<NodeStartException>(cluster.StartAsync)).Message, StringComparison.Ordinal);
        }
    }

    private static Task<TestCluster> StartPayingAsync(string settings, ConcurrentDictionary<string, EffectDelivery> deliveries, DeliveryResult result) =>
        new TestCluster(nodes: 1, "group-defaults.machine = payouts\n" + settings, _ => StateMachineRegistry.WithBuiltIns().Add("payouts", () => new OutboxTests.Payouts()))
        {
            Effects = new EffectDeliverers().Add("bank", (delivery, _) =>
            {
                deliveries[Encoding.UTF8.GetString(delivery.Effect.Payload.Span)] = delivery;
                return Task.FromResult(result);
            }),
        }.StartAsync();

    private async Task SaveAsync(ActorPhysicsClient client) => await BackupFile.SaveAsync(Saved, output => new BackupClient(client).WriteAsync(output));

    /// <returns>The contents of the section <c>actorphysics</c> in the restored cluster's settings.</returns>
    private string Restore()
    {
        BackupFile.Restore(Saved, Target);
        string text = File.ReadAllText(BackupFile.SettingsIn(Target)!);
        return text[(text.IndexOf('{', StringComparison.Ordinal) + 1)..text.LastIndexOf('}')];
    }

    private sealed class WaitFor(Lazy<Task> work) : IProgress<BackupProgress>
    {
        public void Report(BackupProgress value) => work.Value.GetAwaiter().GetResult();
    }
}
