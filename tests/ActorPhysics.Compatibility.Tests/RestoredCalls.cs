using ActorPhysics.Client;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Compatibility.Tests.Entities;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Releases the calls that a restore holds, as an operator does.</summary>
internal static class RestoredCalls
{
    /// <summary>It leaves alone what release 0.6.0 has held.</summary>
    public static Task ReleaseAsync(ActorPhysicsClient client) => EntityContents.UntilAsync(async () =>
        await Record.ExceptionAsync(() => new RewindClient(client).ReleaseAllAsync(null, rewind: 0, default)) is null);
}
