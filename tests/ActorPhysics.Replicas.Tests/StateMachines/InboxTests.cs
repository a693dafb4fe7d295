using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Testing;

namespace ActorPhysics.Replicas.Tests.StateMachines;

[Trait("Seed", "5.5")]
[Trait("Pitfall", "52")]
public sealed class InboxTests
{
    [Fact]
    public void A_repeated_request_gets_the_first_answer_and_another_one_of_its_key_is_refused()
    {
        Inbox<int> inbox = Inbox<int>.Empty.With(At(5), "k", "pay 1"u8, 7);

        Assert.Equal((InboxVerdict.Repeated, 7), (inbox.Look("k", "pay 1"u8, out int first), first));
        Assert.Equal(InboxVerdict.KeyReused, inbox.Look("k", "pay 2"u8, out _));
        Assert.Equal(InboxVerdict.First, inbox.Look("K", "pay 1"u8, out _));
    }

    [Fact]
    public void Answers_are_kept_as_long_as_is_stated_and_no_longer()
    {
        ulong retention = (ulong)Inbox<int>.Retention.TotalMilliseconds;
        Inbox<int> inbox = Inbox<int>.Empty.With(At(0), "old", "a"u8, 1).With(At(retention), "young", "a"u8, 2);
        Assert.Equal(InboxVerdict.Repeated, inbox.Look("old", "a"u8, out _));

        inbox = inbox.With(At(retention + 1), "new", "a"u8, 3);
        Assert.Equal(InboxVerdict.First, inbox.Look("old", "a"u8, out _));
        Assert.Equal(InboxVerdict.Repeated, inbox.Look("young", "a"u8, out _));
    }

    [Fact]
    public void It_comes_back_from_a_snapshot()
    {
        Inbox<int> inbox = Inbox<int>.Empty.With(At(1), "b", "x"u8, 1).With(At(2), "a", "y"u8, 2);
        using var snapshot = new MemoryStream();
        StateCapture.Json(inbox).WriteTo(snapshot);
        snapshot.Position = 0;
        Inbox<int> read = StateCapture.ReadJson<Inbox<int>>(snapshot);
        Assert.Equal((InboxVerdict.Repeated, 2), (read.Look("a", "y"u8, out int first), first));
        Assert.Equal(2, read.Next);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Past_a_million_answers_the_oldest_is_forgotten()
    {
        // The inbox counts its Order. Padding that is much faster than recording a million answers.
        Inbox<int> inbox = Inbox<int>.Empty.With(At(0), "oldest", "a"u8, 1).With(At(0), "second", "a"u8, 2);
        ImmutableSortedDictionary<long, string>.Builder order = inbox.Order.ToBuilder();
        while (order.Count < 999_999)
        {
            order.Add(order.Count, "padding");
        }

        inbox = new Inbox<int>(inbox.Answers, order.ToImmutable(), order.Count).With(At(0), "at", "a"u8, 3);
        Assert.Equal(InboxVerdict.Repeated, inbox.Look("oldest", "a"u8, out _));

        inbox = inbox.With(At(0), "past", "a"u8, 4);
        Assert.Equal("at past second", string.Join(' ', inbox.Answers.Keys));
    }

    private static ApplyContext At(ulong ms) => new(default, EntryOrdinal.First, new LogTime(ms));
}
