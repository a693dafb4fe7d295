using ActorPhysics.Client;
using ActorPhysics.Client.Backup;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Testing;
using Akka.Event;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class CausalSpaceTests
{
    private const string Space = "carts";
    private static readonly NodeId Third = new(3);

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_replica_serves_alone_and_its_updates_outlive_its_removal(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1, 2);
        var control = new ControlClient(client);
        await UntilAsync(async () => (await control.CreateSpaceAsync(SpaceSettings.Causal(Space))).IsSo);
        var carts = new CausalSpaceClient(client, Space) { Node = new NodeId(1) };
        await carts.UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 3);

        await IsRefusedAsync("pncounter", carts.UpdateAsync(CrdtUpdate.Add("likes", "me")));
        await IsRefusedAsync("has 3", carts.UpdateAsync(CrdtUpdate.Increment("likes"), replicas: 4));
        await IsRefusedAsync("is a causal space", new KvSpaceClient(client, Space).GetAsync("likes"));
        await IsRefusedAsync("is a causal space", new ValueTask<TransactionOutcome>(client.Transactions.ExecuteAsync([new KvSpaceClient(client, Space).Put("likes", new byte[1])])));

        // Alone, after a restart, for a new client.
        await Task.WhenAll(cluster.KillAsync(1), cluster.KillAsync(2), cluster.KillAsync(3));
        await cluster.StartAsync(3);
        var session = new CausalSession();
        var alone = new CausalSpaceClient((await cluster.ConnectAsync(3)).WithSession(session), Space) { Node = Third };
        await alone.UpdateAsync(CrdtUpdate.Increment("likes", 10));
        Assert.Equal(11, await LikesAsync(alone));

        // The others go on without it, and nothing becomes stable until it is removed.
        await cluster.KillAsync(3);
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        Assert.Equal(1, await LikesAsync(carts));
        var following = new CausalSpaceClient(client.WithSession(new CausalSession(session.Token)), Space);
        await Assert.ThrowsAnyAsync<RequestException>(() => following.ReadAsync(new CrdtQuery("likes"), TimeSpan.FromMilliseconds(300)).AsTask());
        await carts.UpdateAsync(CrdtUpdate.Put("large", new byte[100_000]));
        await carts.UpdateAsync(CrdtUpdate.Increment("likes", 100), replicas: 2);
        CausalSpaceStatus waiting = null!;
        await UntilAsync(async () =>
        {
            waiting = await carts.StatusAsync();
            return waiting.Replicas[0].Origin != 0 && waiting.ToString().Contains("n3 (unreachable from", StringComparison.Ordinal);
        });
        Assert.Equal((0, 3), (waiting.Replicas[0].StableEvents, waiting.Replicas[0].RetainedEvents));
        Assert.True((await control.RemoveCausalMemberAsync(Space, Third, force: true)).IsSo);
        await UntilAsync(async () => (await carts.StatusAsync()).Replicas.All(replica => replica is { StableEvents: 3, RetainedEvents: 1 }));

        await cluster.StartAsync(3);
        await UntilAsync(async () => await Record.ExceptionAsync(() => LikesAsync(alone)) is RequestRefusedException);
        await IsRefusedAsync("n3 was removed", alone.UpdateAsync(CrdtUpdate.Increment("likes", 1000)));
        Assert.Equal(101, await LikesAsync(carts));
        Assert.DoesNotContain(Health.OfNode(await cluster.StatusAsync(3)).Problems, problem => problem.Description.Contains("was removed", StringComparison.Ordinal));

        // What it lacks is trimmed, so it gets the state; the others get the update that only it had.
        Assert.True((await control.AddCausalMemberAsync(Space, Third)).IsSo);
        Assert.Equal(111, await LikesAsync(following));
        await UntilAsync(async () => await LikesAsync(alone) == 111 && await LikesAsync(carts) == 111);

        await cluster.WipeAsync(3);
        await cluster.StartAsync(3);
        Assert.Equal(111, await LikesAsync(alone));
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_space_survives_a_restore_and_a_move_to_another_node_until_it_is_deleted(Host host)
    {
        await using HostCluster old = await new HostCluster(Host.Standalone, nodes: 1, $"spaces = [{{ name = {Space}, mode = causal, replicas = 1 }}]").StartAsync();
        ActorPhysicsClient client = await old.ConnectAsync();
        await new CausalSpaceClient(client, Space).UpdateAsync(CrdtUpdate.Increment("likes", 7));
        (string file, string target) = (Path.Combine(old.Folder, "backup"), Path.Combine(old.Folder, "restored"));
        await BackupFile.SaveAsync(file, output => new BackupClient(client).WriteAsync(output));
        BackupFile.Restore(file, target);
        string settings = string.Join('\n', (await File.ReadAllLinesAsync(BackupFile.SettingsIn(target)!)).Where(line => line.StartsWith("  cluster.", StringComparison.Ordinal)));

        await using HostCluster cluster = await new HostCluster(host, nodes: 2, settings).StartAsync();
        client = await cluster.ConnectAsync();
        var control = new ControlClient(client);
        var carts = new CausalSpaceClient(client, Space);
        await carts.UpdateAsync(CrdtUpdate.Increment("likes"));
        NodeId first = Assert.Single((await carts.StatusAsync()).Replicas).Node;
        Assert.Contains("last member", (await control.RemoveCausalMemberAsync(Space, first, force: true)).Detail, StringComparison.Ordinal);
        await UntilAsync(async () => (await control.DrainAsync(first)).IsSo);
        Assert.Equal(8, await LikesAsync(carts));

        Assert.True((await control.DeleteSpaceAsync(Space)).IsSo);
        await UntilAsync(async () => (await control.CreateSpaceAsync(SpaceSettings.Causal(Space, replicas: 1))).IsSo);
        await UntilAsync(async () => await LikesAsync(carts) == 0);
    }

    [Fact]
    public async Task A_space_over_its_quota_takes_only_deletes_until_they_make_room()
    {
        string settings = $"quota.max-state-bytes = 1 MiB, spaces = [{{ name = {Space}, mode = causal, replicas = 1 }}]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, settings).StartAsync();
        var carts = new CausalSpaceClient(await cluster.ConnectAsync(), Space);
        await carts.UpdateAsync(CrdtUpdate.Put("a", new byte[500_000]));
        await carts.UpdateAsync(CrdtUpdate.Put("b", new byte[600_000]));
        await UntilAsync(async () => (await TryGrowAsync())?.Message.Contains("quota.max-state-bytes", StringComparison.Ordinal) == true);
        Assert.Contains(Health.OfNode(await cluster.StatusAsync(1)).Problems, problem =>
            problem.Level == HealthLevel.Degraded && problem.Description.StartsWith("space 'carts' on n1 has reached a quota", StringComparison.Ordinal));

        await carts.UpdateAsync(CrdtUpdate.Delete("a"));
        await UntilAsync(async () => await TryGrowAsync() is null);

        Task<Exception?> TryGrowAsync() => Record.ExceptionAsync(() => carts.UpdateAsync(CrdtUpdate.Increment("likes")).AsTask());
    }

    [Fact]
    public async Task A_page_fits_the_frame_that_bounds_commands()
    {
        const int FrameBytes = 128_000;
        string settings = $"limits.max-command-bytes = {FrameBytes / 2}, spaces = [{{ name = {Space}, mode = causal, replicas = 1 }}]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, settings).StartAsync();
        var carts = new CausalSpaceClient(await cluster.ConnectAsync(), Space);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(key => carts.UpdateAsync(CrdtUpdate.Put($"key-{key}", new byte[60_000])).AsTask()));

        CrdtValue page = (await carts.ReadAsync(CrdtQuery.Scan())).Result;

        Assert.True(page.HasMore);
        Assert.InRange(page.Fields.Sum(each => each.Value.Bytes.Length), 1, FrameBytes);
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("akka.cluster.downing-provider-class = \"Akka.Cluster.NoDowning, Akka.Cluster\"", 0)]
    public async Task A_replica_that_a_resolver_would_shut_down_gets_a_warning(string settings, int warnings)
    {
        await using HostCluster cluster = await new HostCluster(Host.Akka, nodes: 1) { Overrides = _ => settings }.StartAsync();
        using var inbox = global::Akka.Actor.Inbox.Create(cluster.SystemOf(1));
        cluster.SystemOf(1).EventStream.Subscribe<Warning>(inbox.Receiver);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await UntilAsync(async () => (await new ControlClient(client).CreateSpaceAsync(SpaceSettings.Causal(Space, replicas: 1))).IsSo);
        await LikesAsync(new CausalSpaceClient(client, Space));

        inbox.Send(inbox.Receiver, "end");
        int found = 0;
        while (await inbox.ReceiveAsync(TimeSpan.FromMinutes(1)) is Warning warning)
        {
            found += warning.ToString().Contains($"'{Space}', but Akka.Cluster's split-brain resolver", StringComparison.Ordinal) ? 1 : 0;
        }

        Assert.Equal(warnings, found);
    }

    private static async Task<long> LikesAsync(CausalSpaceClient space) => (await space.ReadAsync(new CrdtQuery("likes"))).Result.Number;

    private static async Task IsRefusedAsync<T>(string reason, ValueTask<T> request) =>
        Assert.Contains(reason, (await Assert.ThrowsAsync<RequestRefusedException>(request.AsTask)).Message, StringComparison.Ordinal);
}
