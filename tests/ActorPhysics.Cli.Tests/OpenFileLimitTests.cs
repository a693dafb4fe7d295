using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class OpenFileLimitTests
{
    [UnixFact]
    public async Task Clients_are_refused_before_they_take_the_files_of_the_journal()
    {
        await using var nodes = new NodeProcesses(count: 1);
        await using var node = CliProcess.StartWithOpenFiles(256, "node", "--config", nodes.ConfigOf(1));
        await node.SaysAsync("serves at");
        var options = new ClientOptions { Nodes = nodes.Addresses, ConnectTimeout = Cli.Patience, RequestTimeout = Cli.Patience };
        var clients = new List<ActorPhysicsClient>();

        var refusal = await Assert.ThrowsAsync<ClusterUnreachableException>(async () =>
        {
            while (clients.Count < 256)
            {
                clients.Add(await ActorPhysicsClient.ConnectAsync(options));
            }
        });
        Assert.Contains("limit of 256 open files", refusal.Message, StringComparison.Ordinal);

        // Enough for new journal segments and snapshots.
        for (int key = 0; key < 40; key++)
        {
            await new KvClient(clients[0], new GroupId(1)).PutAsync($"{key}", new byte[500_000]);
        }

        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        await Eventually.HoldsAsync(async () => (await nodes.RunAsync("health")).ExitCode == 0, () => node.Text);
    }
}
