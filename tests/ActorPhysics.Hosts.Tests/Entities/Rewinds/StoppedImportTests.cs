using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>An import has frozen the purses a and b, has replaced only a, and has stopped.</summary>
[Collection(nameof(Markets))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoppedImportTests(Markets markets)
{
    [Theory]
    [BothHosts]
    public async Task Only_its_entities_stand_still_and_a_second_run_finishes_it(Host host)
    {
        Market market = await markets.OpenAsync(host);
        JsonObject[] lines = await StopImportAsync(market);

        await market.UntilHealthAsync("degraded", "An import has frozen");
        Assert.Contains("2 entities are frozen", await market.RunAsync("waiting"));
        CliResult release = await market.Cluster.RunAsync("waiting", "release", "--all");
        Assert.Equal(1, release.ExitCode);
        Assert.Contains("A put-back has not ended", release.Errors);

        Task call = market.AskAsync("b", new Deposit(1000));
        Task transfer = market.Entities.TransactAsync(async transaction =>
        {
            await transaction.Get<Purse>(market.IdOf("d")).AskAsync(new Deposit(-10));
            await transaction.Get<Purse>(market.IdOf("b")).AskAsync(new Deposit(10));
        });
        await market.AskAsync("c", new Soon(new Buy("during"), new Give("b", 100)));
        await market.UntilAsync("c", purse => purse.Answers is ["during done"]);
        Assert.False(call.IsCompleted || transfer.IsCompleted);

        await market.PutBackAsync(lines);

        await Task.WhenAll(call, transfer);
        await market.AskAsync("c", new Soon(new Buy("after")));
        await market.UntilWaitingAsync(0);
        Assert.Equal("93 1217 0 90", await market.CentsAsync("abcd"));
        Assert.Equal(["during", "after"], market.OrdersOf("c"));
    }

    [Theory]
    [BothHosts]
    public async Task A_thaw_lets_them_run_as_they_are_and_holds_what_the_replaced_one_sends(Host host)
    {
        Market market = await markets.OpenAsync(host);
        await StopImportAsync(market);

        Assert.StartsWith("2 thawed", await market.RunAsync("entities", "thaw"));

        await market.AskAsync("a", new Buy("book"));
        await market.AskAsync("b", new Buy("book"));
        Assert.All(await market.UntilWaitingAsync(2), each => Assert.Equal(market.KeyOf("a"), $"{each["entity"]}"));
        Assert.Equal(["book"], market.OrdersOf("b"));
        await market.ReleaseAsync();
        Assert.Equal("93 108", await market.CentsAsync("ab"));
        Assert.Equal("no entity is frozen\n", await market.RunAsync("entities", "thaw"));
        await market.UntilHealthAsync("healthy");
    }

    [Fact]
    public async Task A_second_run_keeps_what_has_happened_since_the_thaw_unless_it_is_told_again()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(), "ab");
        await market.PutBackAsync(lines);
        await market.AskAsync("a", new Deposit(777));

        Assert.Contains("An earlier run has put these entities back", await market.PutBackAsync(lines));
        Assert.Equal(1, (await market.ImportAsync([lines[1], lines[0]], "--force")).ExitCode);
        Assert.Equal("877 100", await market.CentsAsync("ab"));

        await market.PutBackAsync(lines, "--again");
        await market.ReleaseAsync();
        Assert.Equal("100 100", await market.CentsAsync("ab"));
    }

    [Fact]
    public async Task An_import_that_has_stopped_while_it_thawed_is_only_finished_also_with_again()
    {
        Market market = await markets.OpenAsync();
        await market.FillAsync("ab");
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(), "ab");
        await using FileStream stream = File.OpenRead(await market.WriteAsync(lines));
        var file = new ImportFile(stream);
        EntityLine[] read = [.. file.GoodLines.Select(each => each.Line)];
        var repairer = new EntityRepairer(await market.Cluster.ConnectAsync(), new Repair(), ignoresVersions: true);
        var frozen = new FrozenEntities(repairer.Caller, file.DigestWith("False "));
        await Task.WhenAll(read.Select(line => frozen.FreezeAsync(line.Key, CancellationToken.None)));
        await Task.WhenAll(read.Select(line => repairer.Replacing(frozen).RepairAsync(line, CancellationToken.None)));
        await FrozenEntities.ThawAsync(repairer.Caller, read[0].Key, frozen.Id, CancellationToken.None);
        await market.AskAsync("a", new Deposit(777));

        Assert.Contains("has only thawed them", await market.PutBackAsync(lines, "--again"));

        await market.ReleaseAsync();
        Assert.Equal("877 100", await market.CentsAsync("ab"));
    }

    /// <summary>No signal can be timed to fall between two replacements, so this takes the steps itself.</summary>
    private static async Task<JsonObject[]> StopImportAsync(Market market)
    {
        await market.FillAsync("abcd");
        await market.PauseAsync();
        await market.AskAsync("a", new Soon(Give: new Give("b", 7)));
        JsonObject[] lines = await market.ExportAsync(await market.BackUpAsync(), "ab");
        await market.AskAsync("a", new Give("b", 1));
        await market.UntilPendingAsync(0);

        await using FileStream file = File.OpenRead(await market.WriteAsync(lines));
        EntityLine[] read = [.. new ImportFile(file).GoodLines.Select(each => each.Line)];
        var repairer = new EntityRepairer(await market.Cluster.ConnectAsync(), new Repair(), ignoresVersions: true);
        var frozen = new FrozenEntities(repairer.Caller);
        await Task.WhenAll(read.Select(line => frozen.FreezeAsync(line.Key, CancellationToken.None)));
        Assert.True(await repairer.Replacing(frozen).RepairAsync(read[0], CancellationToken.None));
        return lines;
    }
}
