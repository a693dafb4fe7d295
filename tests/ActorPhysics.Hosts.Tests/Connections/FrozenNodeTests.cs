using ActorPhysics.Cli.Tests;
using ActorPhysics.Hosts.Tests.Template;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>The kernel of a frozen node still accepts connections. Their TLS handshakes break off when the node is killed.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FrozenNodeTests
{
    private const int LinuxStopSignal = 19;

    [LinuxFact]
    public async Task The_others_go_on_when_a_frozen_node_is_killed_and_take_it_back()
    {
        await using var nodes = new NodeProcesses(onAkka: true, settings: "groups = [ { id = 1, name = main, members = [1, 2, 3] } ]");
        await nodes.StartAllAsync();

        await FreezeUntilCalledAsync(nodes[3], [nodes[1], nodes[2]]);
        await nodes.KillAsync(3);

        CliResult written = await nodes.RunAsync("put", "key", "value", "--timeout", "60");
        Assert.True(written.ExitCode == 0, $"{written}\n{nodes.Logs}");
        await nodes.StartAsync(3);
        await nodes.UntilHealthyAsync();
        Assert.True(nodes[1].ExitCode is null && nodes[2].ExitCode is null, nodes.Logs);
    }

    [LinuxFact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_templates_entities_are_served_after_a_frozen_node_is_killed()
    {
        await using var service = new TemplateService();
        CliProcess[] nodes = [.. Enumerable.Range(1, 3).Select(node => service.StartOnEmptyDisk(node))];
        await DepositAsync(3, "before");
        await service.UntilAsync(async () => (await service.RunAsync("health", "--strict")).ExitCode == 0);

        await FreezeUntilCalledAsync(nodes[2], nodes[..2]);
        await service.KillAsync(3);

        await DepositAsync(1, "after");
        service.StartOnEmptyDisk(3);
        Assert.Equal(2, await service.BalanceAsync(3, "kept"));
        Assert.All(nodes[..2], node => Assert.Null(node.ExitCode));

        Task DepositAsync(int node, string key) =>
            service.UntilAsync(async () => await service.TryAsync(node, "/deposits", new { account = "kept", cents = 1 }, key) is not null);
    }

    private static Task FreezeUntilCalledAsync(CliProcess frozen, CliProcess[] callers)
    {
        const string Unanswered = "No response from remote for outbound association";
        (CliProcess Process, int Logged)[] logs = [.. callers.Select(caller => (caller, caller.Text.Length))];
        Assert.Equal(0, CliProcess.SendSignal(frozen.Id, LinuxStopSignal));
        return Eventually.HoldsAsync(
            () => Task.FromResult(logs.All(log => log.Process.Text[log.Logged..].Contains(Unanswered, StringComparison.Ordinal))),
            () => string.Join('\n', callers.Select(caller => caller.Text)));
    }
}
