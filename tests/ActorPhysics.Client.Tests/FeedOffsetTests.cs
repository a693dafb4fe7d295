using ActorPhysics.Client.Streams;

namespace ActorPhysics.Client.Tests;

public sealed class FeedOffsetTests
{
    [Theory]
    [InlineData("v1-0-end", "v1-0-end")]
    [InlineData("v1-a-h80-b-end", "v1-a-h80-b-end")]
    [InlineData("v1-a-k61-a-k62-b-end", "v1-a-k62-b-end")]
    public void Neighbours_at_one_position_are_joined(string text, string shortest)
    {
        Assert.Equal(shortest, FeedOffset.Parse(text).ToString());
        Assert.Equal(FeedOffset.Parse(shortest), FeedOffset.Parse(text));
    }

    [Theory]
    [InlineData("")]
    [InlineData("17")]
    [InlineData("v1-end")]
    [InlineData("v1-a-h80-b")]
    [InlineData("v1-a-h80-b-h70-c-end")]
    [InlineData("v1-a-h80-b-k61-c-end")]
    [InlineData("v1-a-k6-b-end")]
    public void Damaged_text_is_no_offset(string text) => Assert.False(FeedOffset.TryParse(text, out _));

    [Fact]
    public void Offsets_with_different_ranges_compare_by_their_first_difference() =>
        Assert.True(FeedOffset.Parse("v1-a-h80-b-end") < FeedOffset.Parse("v1-a-h40-b-end"));
}
