using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>What an import of a backup's lines refuses, and how it reads them.</summary>
[Collection(nameof(Markets))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ImportFileTests(Markets markets)
{
    [Fact]
    public async Task One_bad_line_is_named_and_nothing_is_put_back()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        string backup = await market.BackUpAsync();
        JsonObject[] lines = await market.ExportAsync(backup, "ab");
        await market.AskAsync("a", new Give("b", 1), new Buy("book"));
        await market.AskAsync("c", new SetEmail(market.IdOf("c")));
        JsonObject later = (await market.ExportAsync(await market.BackUpAsync(), "b"))[0];
        const string Edited = "Its 'work' is not as it was exported";
        (JsonObject Line, string Reason)[] slips =
        [
            (later, "is of another time than line 1"),
            (lines[0], "is in line 1 too"),
            (Without("work"), "Export it again with this release: actorphysics entities export"),
            (Without("work", "asOf", "collections", "timers"), "has only a state, and line 1 is from a backup"),
            (Without("collections"), "It lacks 'collections'"),
            (With(line => line["work"] = $"{line["work"]}"[..8] + "AAAACgA="), Edited),
            (With(line => line["work"] = 7), Edited),
            (With(line => line["id"] = market.IdOf("copy")), Edited),
            (With(line => line["asOf"] = $"{later["asOf"]}"), Edited),
            (With(line => line["awaited"] = new JsonObject()), "the unknown member 'awaited'"),
            (With(line => line["deleted"] = true), "only the work of a deleted entity"),
            (With(line => line["timers"]!["soon"] = "AAAA"), "Its 'timers' are not as an export writes them"),
            (With(line => line["state"]!["cents"] = "many"), "'cents' has a wrong value"),
            (With(line => line["state"]!["email"] = market.IdOf("c")), "Another purse has the same"),
        ];

        foreach ((JsonObject line, string reason) in slips)
        {
            await AssertRefusedAsync(await market.ImportAsync([lines[0], line], "--force"), "line 2: ", reason);
        }

        await AssertRefusedAsync(await market.ImportAsync(lines), "line 1: ", "pass --force");
        Assert.Equal("nothing waits for a release\n", await market.RunAsync("waiting"));

        async Task AssertRefusedAsync(CliResult import, string place, string reason)
        {
            Assert.Contains(reason, import.Errors);
            Assert.Contains(place, import.Errors);
            Assert.Contains("Nothing was changed", import.Output);
            Assert.Equal((1, "99 101"), (import.ExitCode, await market.CentsAsync("ab")));
        }

        JsonObject Without(params string[] members) =>
            With(line => Assert.All(members, member => Assert.True(line.Remove(member))));

        JsonObject With(Action<JsonObject> edit)
        {
            JsonObject line = lines[1].DeepClone().AsObject();
            edit(line);
            return line;
        }
    }

    [Fact]
    public async Task A_file_of_release_0_6_0_is_refused_and_its_states_alone_are_an_edit_that_holds_nothing()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("a");
        JsonObject line = (await market.ExportAsync(await market.BackUpAsync(), "a"))[0];
        await market.AskAsync("a", new Deposit(1));
        line.Remove("work");
        line["awaited"] = new JsonObject();
        line["clock"] = "0000000000000001";

        CliResult refused = await market.ImportAsync([line], "--force");

        Assert.Equal((1, "101"), (refused.ExitCode, await market.CentsAsync("a")));
        Assert.Contains("as the lines of releases up to 0.6.0 do", refused.Errors);
        string[] kept = ["type", "id", "version", "state", "form"];
        JsonObject[] edit = [new(kept.Select(member => KeyValuePair.Create(member, line[member]?.DeepClone())))];
        Assert.Equal(2, (await market.ImportAsync(edit, "--force", "--delete-newer", "purse")).ExitCode);
        Assert.StartsWith("1 changed", await market.PutBackAsync(edit));
        await market.AskAsync("a", new Buy("book"));
        Assert.Equal(100, (await market.UntilAsync("a", purse => purse.Answers is ["book done"])).Cents);
    }

    [UnixFact]
    public async Task An_export_can_be_piped_into_an_import()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        string backup = await market.BackUpAsync();
        await market.AskAsync("a", new Give("b", 1));

        CliResult pipe = await Cli.Tests.Cli.ShellAsync(
            market.Cluster.Folder,
            $"ap entities export purse --prefix {market.IdOf("")} --backup {Path.GetFileName(backup)} "
            + $"| ap entities import - --force --timeout 60 --nodes {market.Cluster.AddressOf(1)}");

        Assert.True(pipe.ExitCode == 0, $"{pipe}");
        Assert.Equal("100 100", await market.CentsAsync("ab"));
    }

    [Fact]
    public async Task Newer_entities_are_deleted_by_their_prefix_unless_one_is_older_than_the_backup()
    {
        using var bank = new Bank();
        var clock = new SettableClock { Error = TimeSpan.FromMinutes(-1) };
        await using HostCluster cluster = await Markets.StartAsync(Host.Standalone, bank, clock: clock);
        var market = new Market(cluster, bank, "own");
        await market.FillAsync("ab");
        clock.Error = TimeSpan.Zero;
        string backup = await market.BackUpAsync();
        await market.AskAsync("a", new Give("c", 7));
        await market.Entities.Get<Purse>("other").AskAsync(new Deposit(1));
        await market.UntilPendingAsync(0);
        await market.RunAsync("entities", "pause", "purse", market.IdOf("a"));
        await market.AskAsync("a", new Give("d", 1));
        string[] newer = ["--delete-newer", market.KeyOf("")];

        CliResult refused = await market.ImportAsync(await market.ExportAsync(backup, "a"), ["--force", .. newer]);
        string dry = await market.PutBackAsync(backup, "ab", ["--dry-run", .. newer]);

        Assert.Contains($"{market.KeyOf("b")} is not in the file, and may be older", refused.Errors);
        Assert.Contains($"would delete {market.KeyOf("c")}", dry);
        Assert.Equal((1, "92 100 7 -"), (refused.ExitCode, await market.CentsAsync("abcd")));

        (string, string)[] mistakes = [("purses", "the types are"), ("purse/x", "No entity begins")];
        foreach ((string mistyped, string cause) in mistakes)
        {
            refused = await market.ImportAsync(
                await market.ExportAsync(backup, "ab"), "--force", "--delete-newer", mistyped);
            Assert.Equal((1, true), (refused.ExitCode, refused.Errors.Contains(cause, StringComparison.Ordinal)));
        }

        Assert.Contains("4 put back (2 of them newer", await market.PutBackAsync(backup, "ab", newer));
        await market.RunAsync("entities", "resume", "purse", market.IdOf("a"));
        await market.ReleaseAsync();
        Assert.Equal("100 100 - -", await market.CentsAsync("abcd"));
        Assert.NotNull(await market.Entities.States<PurseState>().GetAsync("other"));
    }
}
