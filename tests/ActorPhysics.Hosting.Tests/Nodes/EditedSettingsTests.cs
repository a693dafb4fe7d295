using ActorPhysics.Client;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>An edit of the settings is harmless or refused. It never loses or forks data.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EditedSettingsTests
{
    [Theory]
    [InlineData("", "founded with { members = [1],")]
    [InlineData("group-defaults.members = [2, 3]", "no longer lists it")]
    [InlineData("group-defaults { members = [1], storage = disk }", "the settings say machine = kv, storage = disk")]
    [InlineData("group-defaults { members = [1], machine = register }", "machine = kv")]
    [InlineData("group-defaults { members = [1], failure-model = crash-stop }", "failure-model = crash-recovery")]
    [InlineData("group-defaults { members = [1], quorum { kind = flexible, election = 1, commit = 1 } }", "quorum = majority")]
    [InlineData("groups = [ { id = 1, name = renamed, members = [1] } ]", "another name")]
    [InlineData("groups = [ { id = 2, name = main, members = [1] } ]", "Set id = 1")]
    [InlineData("group-defaults.members = [1], journal.kind = sqlite", "journal.kind = write-ahead")]
    [InlineData("group-defaults { members = [1], failure-model = crash-stop }, journal.kind = memory", "journal.kind = write-ahead")]
    public async Task An_unsafe_edit_is_refused_and_the_data_is_there_once_the_founder_is_named(string edit, string advice)
    {
        await using var cluster = new TestCluster();
        await cluster.StartEditedAsync(1, $"cluster.nodes = [ {{ id = 1, name = n1, address = \"127.0.0.1:{cluster.PortOf(1)}\" }} ]");
        await (await cluster.ConnectAsync(1)).PutAsync("key", "kept");
        await cluster.KillAsync(1);

        Assert.Contains(advice, await RefusalAsync(cluster, edit), StringComparison.Ordinal);

        await cluster.StartEditedAsync(1, "group-defaults.members = [1]");
        Assert.Equal("kept", (await (await cluster.ConnectAsync(1)).GetAsync("key")).Result);
    }

    [Fact]
    public async Task The_founders_are_remembered_after_the_log_is_trimmed()
    {
        await using var cluster = new TestCluster(settings: "snapshots.every-entries = 3");
        await cluster.StartEditedAsync(1, "group-defaults.members = [1]");
        ActorPhysicsClient client = await cluster.ConnectAsync(1);
        await TestCluster.UntilAsync(async () =>
        {
            await client.PutAsync("key", "kept");
            return (await cluster.ReplicaAsync(1)).TrimmedThrough.Value > 10;
        });
        await cluster.StopAsync(1);

        Assert.Contains("members = [1],", await RefusalAsync(cluster, ""), StringComparison.Ordinal);
        Assert.Contains("machine = kv", await RefusalAsync(cluster, "group-defaults { members = [1], machine = register }"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_does_not_become_a_founder_of_a_group_that_it_knew_already()
    {
        await using var cluster = new TestCluster();
        await cluster.StartEditedAsync(1, "group-defaults.members = [3]");
        await cluster.KillAsync(1);

        Assert.Contains("is not a founder", await RefusalAsync(cluster, "group-defaults.members = [1, 2, 3]"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_config_group_is_refused_even_after_a_start_without_one()
    {
        await using var cluster = new TestCluster(nodes: 1);
        foreach (string edit in (string[])[ConfigGroup(8), ""])
        {
            await cluster.StartEditedAsync(1, edit);
            await cluster.KillAsync(1);
        }

        Assert.Contains("Set config.group = 8", await RefusalAsync(cluster, ConfigGroup(9)), StringComparison.Ordinal);

        static string ConfigGroup(int id) => $"config.group = {id}, groups = [ {{ id = {id}, name = c{id}, machine = config, members = [1] }} ]";
    }

    [Theory]
    [InlineData("protocol.session.max-sessions = 1")]
    [InlineData("journal.segment-bytes = 8 MiB")]
    public async Task A_harmless_edit_leaves_old_and_new_replicas_with_the_same_state(string edit)
    {
        await using var cluster = new TestCluster();
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        ActorPhysicsClient first = await cluster.ConnectAsync(1, 2);
        await first.PutAsync("key", "old");
        await (await cluster.ConnectAsync(1, 2)).PutAsync("other", "session");
        await first.PutAsync("key", "new");
        await cluster.KillAsync(2);

        await Task.WhenAll(cluster.StartEditedAsync(2, edit), cluster.StartEditedAsync(3, edit));

        Assert.Equal("new", (await first.GetAsync("key")).Result);
        IReadOnlyList<byte[]> states = await cluster.SettledStatesAsync();
        Assert.All(states, state => Assert.Equal(states[0], state));
    }

    [Fact]
    public async Task A_node_with_other_founders_is_ignored_until_its_settings_are_corrected()
    {
        await using var cluster = new TestCluster();
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2), cluster.StartEditedAsync(3, "group-defaults.members = [2, 3]"));
        await (await cluster.ConnectAsync(1, 2)).PutAsync("key", "kept");
        await LoggedAsync(cluster, "other founding members");
        Assert.Equal(default, (await cluster.ReplicaAsync(3)).Appended);

        await cluster.KillAsync(3);
        await cluster.StartAsync(3);

        IReadOnlyList<byte[]> states = await cluster.SettledStatesAsync();
        Assert.Equal(states[0], states[2]);
    }

    [Fact]
    public async Task Two_groups_founded_from_equal_settings_keep_their_own_data()
    {
        await using TestCluster cluster = await new TestCluster().StartAsync();
        await (await cluster.ConnectAsync()).PutAsync("key", "first");
        await cluster.SettledStatesAsync();
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2), cluster.StopAsync(3));
        foreach (int node in (int[])[2, 3])
        {
            await cluster.StartEditedAsync(node, $"node.data-dir = {Quoted.Hocon(cluster.FolderOf(node + 10))}");
        }

        ActorPhysicsClient second = await cluster.ConnectAsync(2, 3);
        await second.PutAsync("key", "second");
        await cluster.StartAsync(1);
        await LoggedAsync(cluster, "n1 holds the data of an older cluster");

        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));
        await cluster.StartAsync(2);
        Assert.Equal("first", (await (await cluster.ConnectAsync(1, 2)).GetAsync("key")).Result);
    }

    private static Task LoggedAsync(TestCluster cluster, string text) =>
        TestCluster.UntilAsync(() => Task.FromResult(cluster.Log.Lines.Any(entry => entry.Line.Contains(text, StringComparison.Ordinal))));

    private static async Task<string> RefusalAsync(TestCluster cluster, string edit)
    {
        await using Node node = cluster.Make(cluster.Edited(1, edit));
        return (await Assert.ThrowsAsync<NodeStartException>(() => node.StartAsync().Within())).Message;
    }
}
