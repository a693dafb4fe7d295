using System.Diagnostics;
using ActorPhysics.Entities.Server.Testing;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>
/// Holds the start of a host until its node is ready, so that a test's first request finds every space serving. It also hurries the node, which by
/// itself takes over a second to create its spaces.
/// </summary>
internal sealed class NodeStart
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    // Used on the node's loop: the spaces whose command is under way.
    private readonly HashSet<string> _ordered = new(StringComparer.Ordinal);

    /// <exception cref="TimeoutException">The message says why the node is not ready.</exception>
    public async Task RunAsync(PhysicsNode node)
    {
        var waited = Stopwatch.StartNew();
        while (await node.AskCoreAsync<Health>((core, answer) => answer(Hurry(core)), Timeout).ConfigureAwait(false)
            is { Level: HealthLevel.Unhealthy } health)
        {
            if (waited.Elapsed > Timeout)
            {
                throw new TimeoutException($"The node in memory did not become ready: {health}");
            }

            await Task.Delay(InMemoryNode.PollInterval).ConfigureAwait(false);
        }

        Task committed = await node.AskCoreAsync<Task>((core, answer) => answer(TestShards.OpenAsync(core)), Timeout).ConfigureAwait(false);
        await committed.ConfigureAwait(false);
    }

    private Health Hurry(NodeCore core)
    {
        if (core.DeclaredSpaces.HasProblems && core.Replicas.Find(core.Options.Config.Group) is { Leading: not null } config)
        {
            core.Reporter?.Nudge();
            foreach (SpaceSetting space in core.DeclaredSpaces.ToCreate.Where(space => _ordered.Add(space.Name)))
            {
                // It is refused until the node's first report has registered it, and changes nothing once the space exists.
                byte[] create = ConfigCodec.Encode(new CreateSpace(space.ToSpaceSettings()));
                config.Local.Command(CommandKind.User, create, _ => _ordered.Remove(space.Name));
            }

            core.DeclaredSpaces.TimerFired(timer: default, tag: 0);
        }

        return Health.OfNode(core.Status.Read());
    }
}
