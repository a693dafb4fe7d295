using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Erased data leaves the nodes' files.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ScrubTests
{
    // It repeats itself, so a compressed block does not show it.
    private const string Secret = "Zq8Xw4Zq8Xw4Zq8Xw4Zq8Xw4Zq8Xw4";
    private const string Control = "Kv3Yj7Kv3Yj7Kv3Yj7Kv3Yj7Kv3Yj7";

    [Theory]
    [InlineData(Host.SeveralLoops, 3, "disk")]
    [InlineData(Host.Akka, 3, "disk")]
    [InlineData(Host.Standalone, 1, "memory")]
    public async Task A_text_in_every_place_is_in_no_file_after_the_erasure_and_the_command(Host host, int nodes, string storage)
    {
        var random = new Random((Town.Seed * 3) + (int)host);
        string space = $"spaces = [ {{ name = entities, machine = entities, shards = 2, replicas = {nodes}, storage = {storage} }} ]";
        await using Town town = await Town.StartAsync(host, nodes, $"snapshots.every-entries = 60\n{space}");
        var control = new ControlClient(await town.Cluster.ConnectAsync());
        string[] erased = ["anna", "ben", "cleo"];
        Func<Task>[] steps =
        [
            .. erased.SelectMany(id => StepsOf(town, id, $"{id} {Secret}")),
            .. StepsOf(town, "dora", $"dora {Control}"),
            () => control.SplitIntoAsync("entities", 3),
            () => town.Cluster.SucceedsAsync("outbox", "pause", "$timers"),
            () => Task.FromResult(Person.Stuck[Secret[^6..]] = true),
            () => town.Cluster.SucceedsAsync("entities", "scrub"),
        ];
        await RunInRandomOrderAsync(steps, random);
        await town.Entities.States<PersonState>().ListAsync(asOfOneMoment: true);
        Assert.NotEmpty(town.FilesWith(Secret));

        await RunInRandomOrderAsync(
            [.. erased.Select(id => (Func<Task>)(() => town.ForgetAsync(id, random.Next(2) == 0))), () => control.MergeIntoAsync("entities", 2)],
            random);
        town.OpenProvider();
        Person.Stuck.Remove(Secret[^6..], out _);
        await HostCluster.UntilAsync(async () =>
        {
            // Failed messages keep their data until an operator decides.
            await Task.WhenAll(erased.Select(id => town.Cluster.RunAsync("outbox", "drop", "--key-prefix", $"person/{id}")));
            return (long)(await StatusAsync(town))["pending"]! == 0;
        });
        string report = await town.Cluster.SucceedsAsync("entities", "scrub");

        string backup = Path.Combine(town.Cluster.Folder, "later.backup");
        await town.Cluster.SucceedsAsync("backup", backup);
        Assert.Contains($"n{nodes}: clean as of", report);
        Assert.False(FileSearch.Has(backup, Secret));
        Assert.Equal("", string.Join(' ', town.FilesWith(Secret)));
        Assert.True(FileSearch.Has(backup, Control));
        Assert.Contains(town.FilesWith(Control), file => storage == "memory" || file.EndsWith(".sst", StringComparison.Ordinal));
        Assert.All(await Task.WhenAll(erased.Select(town.NameOfAsync)), Assert.Null);
    }

    [Fact]
    public async Task A_quiet_node_scrubs_by_itself_also_after_a_restart()
    {
        await using Town town = await Town.StartAsync(Host.Standalone, settings: "entities.erasure-deadline = 30 s");
        await town.KeepAsync("anna", Place.State, Secret);
        await town.KeepAsync("dora", Place.State, Control);

        await town.ForgetAsync("anna");
        await town.Cluster.KillAsync(1);
        await town.Cluster.StartAsync(1);
        await HostCluster.UntilAsync(() => Task.FromResult(town.FilesWith(Secret) is []));

        Assert.Equal(Control, await town.NameOfAsync("dora"));
        await town.ForgetAsync("dora");
        await HostCluster.UntilAsync(() => Task.FromResult(town.FilesWith(Control) is []));
    }

    [Fact]
    public async Task A_pending_call_and_a_node_that_is_down_are_named_and_fail_the_command()
    {
        await using Town town = await Town.StartAsync(Host.Standalone, nodes: 3);
        await town.KeepAsync("anna", Place.HangingCall, Secret);
        await town.ForgetAsync("anna");

        CliResult pending = await town.Cluster.RunAsync("entities", "scrub", "--wait", "2s");
        Assert.Equal(1, pending.ExitCode);
        Assert.Contains("pending: 1 ", pending.Output);

        town.OpenProvider();
        await town.UntilDeliveredAsync();
        await town.Cluster.StopAsync(3);
        CliResult down = await town.Cluster.RunAsync("entities", "scrub");
        Assert.Equal(1, down.ExitCode);
        Assert.Contains($"{town.Cluster.AddressOf(3)}: unknown", down.Output);

        await town.Cluster.StartAsync(3);
        await town.Cluster.SucceedsAsync("entities", "scrub");
        Assert.Empty(town.FilesWith(Secret));
    }

    [Fact]
    public async Task A_witness_and_a_node_that_has_given_its_replicas_away_are_scrubbed_too()
    {
        const string Space = "spaces = [ { name = entities, machine = entities, shards = 4, replicas = 2, witnesses = 1, storage = disk } ]";
        await using Town town = await Town.StartAsync(Host.Standalone, nodes: 4, Space, awaitsVersion: false);
        await town.Cluster.UntilRegisteredAsync();
        string[] ids = [.. Enumerable.Range(0, 16).Select(number => $"{number}")];
        await Task.WhenAll(ids.Select(id => town.KeepAsync(id, Place.State, Secret)));
        await town.Cluster.SucceedsAsync("drain", "node-3");

        await Task.WhenAll(ids.Select(id => town.ForgetAsync(id)));
        await town.Cluster.SucceedsAsync("entities", "scrub");

        Assert.Equal("", string.Join(' ', town.FilesWith(Secret)));
    }

    [Fact]
    public async Task A_journal_in_a_database_is_not_called_clean()
    {
        await using HostCluster cluster = await new HostCluster(Host.AkkaSql, nodes: 1) { Machines = (_, all) => Town.Register(all) }.StartAsync();
        await cluster.EntitiesOf(1).Get<Person>("anna").AskAsync(new Forget());

        CliResult scrub = await cluster.RunAsync("entities", "scrub");

        Assert.Equal(1, scrub.ExitCode);
        Assert.Contains("until you vacuum it", scrub.Output);
    }

    private static async Task<JsonNode> StatusAsync(Town town) =>
        JsonNode.Parse((await town.Cluster.RunAsync("entities", "scrub", "--status", "--json")).Output)!;

    private static async Task RunInRandomOrderAsync(Func<Task>[] steps, Random random)
    {
        random.Shuffle(steps);
        foreach (Func<Task> step in steps)
        {
            Exception? fault = await Record.ExceptionAsync(step);
            Assert.True(fault is null or RefusedException, $"{fault}");
        }
    }

    private static IEnumerable<Func<Task>> StepsOf(Town town, string id, string text)
    {
        foreach (Keep keep in Enum.GetValues<Place>().Select(place => new Keep(place, text)))
        {
            yield return async () =>
            {
                using IDisposable user = RequestValues.Set("user", text);
                await town.Entities.Get<Person>(id).AskAsync(keep, idempotencyKey: $"{keep.Place}");
            };
        }

        foreach ((Place place, string? tenant) in ((Place, string?)[])[(Place.Reply, null), (Place.Reply, "acme"), (Place.Refusal, null)])
        {
            yield return async () =>
            {
                using IDisposable owner = RequestValues.Set("tenant", tenant);
                await town.Entities.TransactAsync($"{id} {place} {tenant}", "", each => each.Get<Person>(id).AskAsync(new Keep(place, text)));
            };
        }
    }
}
