namespace ActorPhysics.Entities.Tests;

public sealed class SentMessageTests
{
    [Fact]
    public async Task The_tester_shows_a_message_and_a_call_as_they_were_sent()
    {
        var tester = new EntityTester<Flusher, Open<List<int>>>();

        await tester.AskAsync(new Change());

        Assert.Equal([1, 2], Assert.IsType<Batch>(tester.Messages[0].Message).Items);
        Assert.Equal([1, 2], Assert.IsType<Batch>(tester.Calls[0].Request).Items);
    }

    public sealed record Batch(List<int> Items);

    public sealed class Flusher : Entity<Open<List<int>>>
    {
        public void Handle(Batch batch) => State.Value = batch.Items;

        public void Handle(Change _)
        {
            State.Value = [1, 2];
            Send<Flusher>("other", new Batch(State.Value));
            Call("archive", new Batch(State.Value));
            State.Value.Clear();
        }
    }
}
