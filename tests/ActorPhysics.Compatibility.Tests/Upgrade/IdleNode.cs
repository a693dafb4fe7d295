using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>A child process with one standalone node. It answers each line once the node runs, and stops at the end of its input. Compiles against the release too.</summary>
internal static class IdleNode
{
    public static async Task RunAsync(string settings, Action<StateMachineRegistry> register)
    {
        var machines = StateMachineRegistry.WithBuiltIns();
        register(machines);
        var node = new Node(NodeOptions.FromText(settings), machines, NullLoggerFactory.Instance);
        await node.StartAsync();
        while (await Console.In.ReadLineAsync(CancellationToken.None) is not null)
        {
            await Console.Out.WriteLineAsync("ok");
        }

        await node.StopAsync();
    }
}
