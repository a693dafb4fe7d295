using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Entities come back from a backup with all that they had.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PutBackTests
{
    private static readonly Place[] Stored = [.. Enum.GetValues<Place>().Where(place => place <= Place.Deletion && place != Place.Email)];

    [Theory]
    [BothHosts]
    public async Task Damaged_entities_come_back_like_their_twins_as_the_dry_run_has_said(Host host)
    {
        var random = new Random((Town.Seed * 3) + (int)host);
        await using Town town = await Town.StartAsync(host);
        await using Town twins = await Town.StartAsync(Host.Standalone);
        string[] ids = [.. Enumerable.Range(0, 20).Select(number => $"p{number}")];
        foreach (string id in ids)
        {
            foreach (Place place in random.GetItems(Stored, 8).Append(Place.Email))
            {
                string text = place == Place.Email ? id : $"{random.Next(100)}";
                await Task.WhenAll(town.KeepAsync(id, place, text), twins.KeepAsync(id, place, text));
            }
        }

        // Taking a unique value is a transaction, which may end in its shard only after the reply. A read waits for that, and an export does not.
        await Task.WhenAll(ids.Select(town.NameOfAsync));
        string file = await town.ExportAsync();
        await DamageAsync(town, ids[4..], random);
        await new ControlClient(await town.Cluster.ConnectAsync()).SplitIntoAsync("entities", 5);

        string[] import = ["entities", "import", file, "--force"];
        Assert.Contains("20 would be put back, 0 refused", await town.Cluster.SucceedsAsync([.. import, "--dry-run"]));
        Assert.Contains("20 put back, 0 refused", await town.Cluster.SucceedsAsync(import));

        foreach (string id in ids)
        {
            Assert.Equal(await DescribeAsync(twins, id), await DescribeAsync(town, id));
            int marks = await town.Entities.Events<IPersonEvent>("person").HistoryAsync(id)
                .CountAsync(each => each.Value is WasPutBack { AsOf: not null });
            Assert.Equal(1, marks);
        }

        string counts = await twins.Cluster.SucceedsAsync("entities", "list");
        await HostCluster.UntilAsync(async () => await town.Cluster.SucceedsAsync("entities", "list") == counts);
    }

    [Fact]
    public async Task A_value_that_an_outsider_has_refuses_the_lines_that_depend_on_it_in_the_dry_run_too()
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await Task.WhenAll("abcd".Select(id => town.KeepAsync($"{id}", Place.Email, $"{id}")));
        await town.KeepAsync("a", Place.ManyItems, "line");
        await Task.WhenAll("abcd".Select(id => town.NameOfAsync($"{id}")));
        string file = await town.ExportAsync();
        foreach (string change in (string[])["a=", "outsider=a", "b=", "a=b", "c=", "d=c", "c=d"])
        {
            await town.KeepAsync(change.Split('=')[0], Place.Email, change.Split('=')[1]);
        }

        CliResult dry = await town.Cluster.RunAsync("entities", "import", file, "--force", "--dry-run");
        CliResult real = await town.Cluster.RunAsync("entities", "import", file, "--force");

        Assert.All([dry, real], each => Assert.Contains("0 put back, 2 refused", each.Output));
        Assert.EndsWith(dry.Errors, real.Errors, StringComparison.Ordinal);
        Assert.Equal("d", (await town.Entities.States<PersonState>().GetAsync("c"))?.Email);
    }

    [Theory]
    [InlineData("--dry-run")]
    [InlineData("--force")]
    public async Task A_list_is_not_put_in_the_place_of_a_map(string option)
    {
        await using Town town = await Town.StartAsync(Host.Standalone);
        await town.KeepAsync("a", Place.ManyItems, "line");
        string file = await town.ExportAsync();
        JsonNode line = JsonNode.Parse(await File.ReadAllTextAsync(file))!;
        line["collections"]!["notes"] = new JsonArray("1");
        await File.WriteAllTextAsync(file, line.ToJsonString());

        Assert.Contains("'notes' is a map in this build", (await town.Cluster.RunAsync("entities", "import", file, option)).Errors);
    }

    private static async Task DamageAsync(Town town, string[] ids, Random random)
    {
        foreach (string id in ids)
        {
            foreach (Place place in random.GetItems(Stored, 3).Append(random.GetItems([Place.List, Place.Timer, Place.MapValue], 1)[0]))
            {
                await town.KeepAsync(id, place, "damage");
            }
        }

        string[] swapping = ids[4..];
        string[] emails = [.. swapping];
        random.Shuffle(emails);
        await Task.WhenAll(swapping.Select(id => town.KeepAsync(id, Place.Email, "")));
        await Task.WhenAll(swapping.Zip(emails, (id, email) => town.KeepAsync(id, Place.Email, email)));
        await town.KeepAsync(ids[0], Place.Deletion, "");
    }

    /// <summary>By the entity's own handler, its indexes and the dashboard's query, none of which a put-back uses.</summary>
    private static async Task<string> DescribeAsync(Town town, string id)
    {
        var query = new EntityRequest { Key = ByteString.CopyFromUtf8($"person/{id}"), DetailsBefore = 0 };
        var details = EntityDetails.Parser.ParseFrom((await town.Entities.Caller.AskShardAsync(query, CommandLine.Patience, default)).Result.Span);
        IEnumerable<string> timers = details.Timers.Select(timer => $"{timer.Name} {timer.PeriodMs} {timer.Schedule?.Cron}");
        IEnumerable<string> holders = (await town.Entities.States<PersonState>().Where(person => person.Email == id).ReadAsync()).Items.Keys;
        return string.Join('\n', [await town.Entities.Get<Person>(id).AskAsync(new Show()), .. timers, .. holders]);
    }
}
