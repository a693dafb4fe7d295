using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Releases the calls that a restore holds, as an operator does.</summary>
internal static class RestoredCalls
{
    public static Task ReleaseAsync(ActorPhysicsClient client)
    {
        return EntityContents.UntilAsync(async () => await Record.ExceptionAsync(ResumeAllAsync) is null);

        async Task ResumeAllAsync()
        {
            // The map also names the shards that the node has yet to start.
            var entities = await new ControlClient(client).DescribeAsync("entities");
            foreach (GroupId group in entities!.Map.Shards.Select(shard => shard.Group))
            {
                await new OutboxClient(client, group).ResumeAsync(queue: null);
            }
        }
    }
}
