using System.Collections.Immutable;
using ActorPhysics.Core.Outbox;

namespace ActorPhysics.Nodes.Replicas.Outbox;

/// <summary>What a leader needs beside its machine to tell whether a call waits for a release.</summary>
/// <param name="Paused">As the group has stored them.</param>
/// <param name="Sent">The destinations whose policy needs no release.</param>
internal sealed record HoldRules(PausedQueues Paused, ImmutableArray<string> Sent)
{
    public static HoldRules None { get; } = new(PausedQueues.None, []);

    /// <summary>Those that the leader can deliver to.</summary>
    public string[] Destinations { get; init; } = [];

    public bool IsHeldByRestore(string queue) => Paused.AwaitsRelease(queue) && !Sent.Contains(queue);
}
