using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Streams;

/// <summary>A space whose machine answers <c>ReadClock</c> and <c>ReadFeed</c> with a <see cref="StreamReply"/>.</summary>
internal sealed record FeedSource(ActorPhysicsClient Client, SpaceClient Space, TimeSpan? Timeout, int PageSize)
{
    /// <summary>Turns a request into a query of the space's machine.</summary>
    public Func<StreamRequest, byte[]> Encode { get; init; } = StreamMapping.Encode;

    /// <summary>The keys to read. Outside of it, no shard is asked and an offset keeps its positions.</summary>
    public KeyRange Range { get; init; } = KeyRange.All;
}
