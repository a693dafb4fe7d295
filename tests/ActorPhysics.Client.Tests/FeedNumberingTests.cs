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
        Assert.Equal([(3365296742115123297, 33UL), (3365296742115123327, 31UL)], Number([31, 33]));
        Assert.Equal(First + 2, Numbering.ClockOf(3365296742115123327));
    }

    [Fact]
    public void Events_with_the_same_slot_get_a_number_each() =>
        Assert.Equal([(0L, 1UL), (1L, 2UL), (2L, 34UL)], Number([1, 2, 34]).Select(each => (each.Number - 3365296742115123296, each.Group)));

    [Theory]
    [InlineData(1UL, 2UL, 34UL, 5UL)]
    [InlineData(32UL, 64UL, 1UL, 33UL)]
    public void No_offset_skips_an_event_with_the_same_slot_whichever_other_is_deleted(params ulong[] groups)
    {
        (long Number, ulong Group)[] all = Number(groups);

        Assert.Equal(groups.Order(), all.Select(each => each.Group).Order());
        Assert.All(all.Index(), read => Assert.All(groups.Append(0UL), deleted => Assert.Superset(
            all[(read.Index + 1)..].Select(each => each.Group).Except([deleted]).ToHashSet(),
            Number(groups.Except([deleted]), after: read.Item.Number).Select(each => each.Group).ToHashSet())));
    }

    private static (long Number, ulong Group)[] Number(IEnumerable<ulong> groups, long after = 0) =>
        [.. Numbering.Number(groups.Select(EntryOf), after).Select(each => (each.Number, each.Entry.Group))];

    private static FeedEntry EntryOf(ulong group) => new() { Clock = First + 2, Group = group };
}
