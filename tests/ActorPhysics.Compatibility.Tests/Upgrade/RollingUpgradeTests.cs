using System.Diagnostics;
using ActorPhysics.Testing;
using Xunit.Abstractions;
using static ActorPhysics.Compatibility.Tests.Upgrade.NodeProcesses;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>Three processes are replaced one at a time while the clients in all of them run transactions and call entities.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RollingUpgradeTests(ITestOutputHelper output)
{
    private static readonly (string Name, string Machine)[] Tallies = [("left", "tally"), ("right", "tally")];

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task A_new_command_waits_until_every_member_runs_the_new_machine() => RollAsync("standalone", Current, hasEntities: false);

    [ReleaseTheory]
    [InlineData("standalone")]
    public Task The_released_runtime_its_machine_and_its_entities_are_upgraded_under_load(string host) =>
        RollAsync(host, Released!, ReleaseHasEntities);

    [ReleaseTheory(needs: "AspNetCore")]
    [InlineData("template")]
    public Task A_service_with_the_templates_settings_is_upgraded_with_its_report_and_its_archive(string host) =>
        RollAsync(host, Released!, hasEntities: true);

    [ReleaseTheory]
    [InlineData("akka")]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task Nodes_on_a_SQL_journal_and_without_a_direct_link_are_upgraded_under_load(string host) =>
        RollAsync(host, Released!, ReleaseHasEntities);

    private static Task<string[]> AskEachAsync(Process[] nodes, string line) => Task.WhenAll(nodes.Select(node => AskAsync(node, line)));

    private async Task RollAsync(string host, string oldProgram, bool hasEntities)
    {
        using NodeProcesses cluster = hasEntities ? new(output, [.. Tallies, ("config", "config")], EntityLoad.Settings) : new(output, Tallies);
        var entities = new EntityLoad(hasEntities, hasCustomers: host == "template");
        Process[] nodes = [.. cluster.Ports.Select((_, index) => cluster.Start(oldProgram, host, index, version: "1"))];
        await entities.WaitForArchiveAsync(nodes[0]);
        List<string> outcomes = [];
        for (int index = 0; index < nodes.Length; index++)
        {
            await AskEachAsync(nodes, "progress");
            await entities.UseEachAsync(nodes);
            Process[] others = [.. nodes.Except([nodes[index]])];
            await AskEachAsync(others, "full load");
            outcomes.Add(await AskAsync(nodes[index], "outcomes"));
            nodes[index].StandardInput.Close();
            await entities.RunDuringAsync(nodes[index].WaitForExitAsync().WaitAsync(Patience), others);
            await AskEachAsync(others, "progress");
            if (index == nodes.Length - 1)
            {
                // The leaders run version 2 now, and a quorum with them. The last member does not.
                Assert.Equal("Aborted", await AskAsync(nodes[0], "00:00:00.5"));
            }

            nodes[index] = cluster.Start(Current, host, index, version: "2");
            await entities.RunDuringAsync(AskAsync(nodes[index], "progress"), others);
        }

        await entities.UseEachAsync(nodes);
        Assert.Equal("2 2", await AskAsync(nodes[0], "00:00:50"));

        // From here on no quorum exists without the last node.
        await AskEachAsync(nodes[1..], "full load");
        outcomes.Add(await AskAsync(nodes[0], "outcomes"));
        nodes[0].Kill();
        await AskAsync(nodes[2], "progress");
        outcomes.AddRange(await AskEachAsync(nodes[1..], "outcomes"));
        await entities.UseEachAsync(nodes[1..]);
        await entities.CheckAsync(nodes[2]);
        await entities.WaitForArchiveAsync(nodes[2]);
        await entities.CheckArchiveAsync(cluster.Folder);

        // No commit was lost or applied twice, no abort took effect, and both groups saw the same order.
        // Only a commit whose votes its client has not heard may lack results. It stands for exactly one missing count.
        string[] commits = [.. outcomes.SelectMany(line => line.Split(';'))];
        string[] results = [.. commits.Where(each => each != "Committed").OrderBy(each => each.Length).ThenBy(each => each, StringComparer.Ordinal)];
        string[] counts = [.. Enumerable.Range(1, commits.Length).Select(count => $"{count} {count}")];
        Assert.Equal(counts.Intersect(results, StringComparer.Ordinal), results);
        Assert.Equal(counts[^1], results[^1]);
    }
}
