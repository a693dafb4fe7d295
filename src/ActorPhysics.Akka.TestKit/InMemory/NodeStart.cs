using System.Diagnostics;
using System.Globalization;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>
/// Holds the start of a host until its node is ready, so that a test's first request finds every space serving. It also hurries the node, which by
/// itself takes over a second to create its spaces.
/// </summary>
internal sealed class NodeStart
{
    private const int MaxKeysTried = 4096;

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

        Task committed = await node.AskCoreAsync<Task>((core, answer) => answer(CommitOnEachShardAsync(core)), Timeout).ConfigureAwait(false);
        await committed.ConfigureAwait(false);
    }

    /// <summary>
    /// A shard's first commit sets the horizon of its receipts, which follows no jump afterwards. If that commit came after a jump, a message that
    /// failed before it would be too old for its retry.
    /// </summary>
    private static Task CommitOnEachShardAsync(NodeCore core)
    {
        IEnumerable<ByteString> keys = Enumerable.Range(0, MaxKeysTried)
            .Select(number => ByteString.CopyFromUtf8(string.Create(CultureInfo.InvariantCulture, $"start/{number}")));
        List<Task> commits = [];
        foreach (HostedGroup group in core.Replicas.All)
        {
            if (group.Leading is { Engine.State.Machine: EntityMachine, Ownership: { } ownership }
                && keys.FirstOrDefault(each => ownership.Owns(each.Span)) is { } key)
            {
                var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                byte[] empty = EntityRequests.Encode(new EntityRequest { Key = key, Commit = new Commit() });
                group.Local.Command(CommandKind.User, empty, _ => committed.SetResult());
                commits.Add(committed.Task);
            }
        }

        return Task.WhenAll(commits);
    }

    private Health Hurry(NodeCore core)
    {
        if (core.DeclaredSpaces.Problems.Any() && core.Replicas.Find(core.Options.Config.Group) is { Leading: not null } config)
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
