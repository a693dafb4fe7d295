using ActorPhysics.Client.Streams;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Client.Tests;

public sealed class FeedNumberingTests
{
    private const ulong First = (1UL << 56) + (5 << 16);

    private static readonly FeedNumbering Numbering = new(First);

    [Fact]
    public void The_numbers_that_applications_have_stored_keep_their_meaning()
    {
        Assert.Equal([(3365296742115123297, 33UL), (3365296742115123327, 31UL)], Numbering.Number([EntryOf(31), EntryOf(33)]).Select(each => (each.Key, each.Value.Group)));
        Assert.Equal(First + 2, Numbering.ClockOf(3365296742115123327));
    }

    [Fact]
    public void Two_events_never_share_a_number() => Assert.Throws<NotSupportedException>(() => Numbering.Number([EntryOf(1), EntryOf(33)]));

    private static FeedEntry EntryOf(ulong group) => new() { Clock = First + 2, Group = group };
}
