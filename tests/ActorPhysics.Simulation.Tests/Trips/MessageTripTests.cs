using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

public sealed class MessageTripTests
{
    // The number of each note whose handler has begun. The tests of one class run one after the other.
    private static readonly List<int> Runs = [];

    private static Func<int, Exception?> _faultOf = _ => null;

    [Theory]
    [InlineData(0, false, 2)]
    [InlineData(1, false, 4)]
    [InlineData(1, true, 4)]
    public void Fifty_messages_are_handled_and_settled_in_the_trips_of_one(int shard, bool awaits, double trips) => Play(shard, pair =>
    {
        ulong before = pair.World.EntriesOf(0);

        double taken = pair.World.Count(() => pair.PostAsync(50, awaits), until: () => pair.World.EntriesOf(0) == before + 2);

        Assert.Equal(trips, taken);
        Assert.Equal(Enumerable.Range(1, 50), Runs);
        Assert.Equal(Enumerable.Range(1, 50), pair.Read(pair.Receiver).Notes);
        Assert.Equal(before + 2, pair.World.EntriesOf(0));
    });

    [Fact]
    public void A_message_within_a_shard_takes_only_the_entries_of_the_two_commits() => Play(shard: 0, pair =>
    {
        ulong before = pair.World.EntriesOf(0);

        pair.World.Count(() => pair.PostAsync(1));

        Assert.Equal([1], pair.Read(pair.Receiver).Notes);
        Assert.Equal(before + 2, pair.World.EntriesOf(0));
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_failing_message_holds_back_the_rest_and_alone_is_charged_with_its_attempts(int shard) => Play(shard, pair =>
    {
        _faultOf = note => note == 20 ? new InvalidOperationException("a bug") : null;

        pair.World.Count(() => pair.PostAsync(50), until: () => Runs.Count(note => note == 20) == 5);

        Assert.Equal(Enumerable.Range(1, 19), pair.Read(pair.Receiver).Notes);
        Assert.Equal([.. Enumerable.Range(1, 19), .. Enumerable.Repeat(20, 5)], Runs);
        Assert.Equal(5, Assert.Single(pair.Failures()).Attempts);

        _faultOf = _ => null;
        pair.World.Stage.Until(() => Runs.Contains(50));
        Assert.Equal(Enumerable.Range(1, 50), pair.Read(pair.Receiver).Notes);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_refused_message_alone_becomes_a_dead_letter(int shard) => Play(shard, pair =>
    {
        _faultOf = note => note == 20 ? new RefusedException("not this one") : null;

        pair.World.Count(() => pair.PostAsync(200), until: () => Runs.Contains(200));

        Assert.Equal(Enumerable.Range(1, 200), Runs);
        Assert.Equal(Enumerable.Range(1, 200).Except([20]), pair.Read(pair.Receiver).Notes);
        Assert.True(Assert.Single(pair.Failures()) is { IsGivenUp: true, Attempts: 1 });
    });

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 1)]
    [InlineData(1, 100_000)]
    public void Each_question_of_a_run_gets_its_own_answer(int shard, int replyLength) => Play(shard, pair =>
    {
        _faultOf = note => note == 3 ? new RefusedException("no") : null;

        pair.World.Count(() => pair.World.Client.Get<Mailbox>(pair.Sender).AskAsync(new Poll(pair.Receiver, replyLength)));
        pair.World.Stage.Pass(TimeSpan.FromSeconds(1));

        Assert.Equal(Enumerable.Range(1, 12), Runs);
        Assert.Equal(Enumerable.Range(1, 12).Select(note => note == 3 ? -1 : replyLength + note), pair.Read(pair.Sender).Notes);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_change_of_leader_within_a_run_repeats_no_message(int movedShard) => Play(shard: 1, pair =>
    {
        pair.World.Count(() => pair.PostAsync(150), until: () => Runs.Count > 0);

        pair.World.MoveLeader(movedShard, node: 2);

        pair.World.Stage.Until(() => Runs.Contains(150));
        Assert.Equal(Enumerable.Range(1, 150), pair.Read(pair.Receiver).Notes);
    });

    private static void Play(int shard, Action<Pair> plot) => TripWorld.Play(machines => machines.AddEntity<Mailbox>(Mailbox.Name), world =>
    {
        Runs.Clear();
        _faultOf = _ => null;
        var pair = new Pair(world, world.NewId(Mailbox.Name, 0), world.NewId(Mailbox.Name, shard));
        world.Count(() => world.Client.Get<Mailbox>(pair.Sender).AskAsync(new Open()));
        world.Count(() => world.Client.Get<Mailbox>(pair.Receiver).AskAsync(new Open()));
        world.Stage.Pass(TimeSpan.FromSeconds(2));
        plot(pair);
    });

    internal sealed record Open;

    internal sealed record Post(string To, int Count, bool Awaits);

    internal sealed record Poll(string To, int ReplyLength);

    internal sealed record Note(int Number, bool Awaits);

    internal sealed record Query(int Number, int ReplyLength) : IRequest<string>;

    internal sealed class MailboxState
    {
        public bool IsOpen { get; set; }

        public List<int> Notes { get; } = [];
    }

    internal sealed class Mailbox : Entity<MailboxState>
    {
        public const string Name = "mailbox";

        private DurableList<int> Slots => ListOf<int>("slots");

        public void Handle(Open _)
        {
            State.IsOpen = true;
            Enumerable.Range(0, 51).ToList().ForEach(slot => Slots.Add(slot));
        }

        public void Handle(Post post) => Enumerable.Range(1, post.Count).ToList().ForEach(n => Send<Mailbox>(post.To, new Note(n, post.Awaits)));

        public void Handle(Poll poll) =>
            Enumerable.Range(1, 12).ToList().ForEach(n => this.Ask<Mailbox>(poll.To, new Query(n, poll.ReplyLength), TimeSpan.FromHours(1)));

        public async ValueTask HandleAsync(Note note) => Take(note.Awaits ? await Slots.GetAsync(note.Number).ConfigureAwait(true) : note.Number);

        public string Handle(Query query)
        {
            Take(query.Number);
            return new string('x', query.ReplyLength + query.Number);
        }

        public void Handle(Answer<Query, string> answer) => State.Notes.Add(answer.Failure is null ? answer.Reply!.Length : -1);

        private void Take(int number)
        {
            Runs.Add(number);
            if (_faultOf(number) is { } fault)
            {
                throw fault;
            }

            State.Notes.Add(number);
        }
    }

    private sealed record Pair(TripWorld World, string Sender, string Receiver)
    {
        public Task PostAsync(int count, bool awaits = false) => World.Client.Get<Mailbox>(Sender).AskAsync(new Post(Receiver, count, awaits));

        public MailboxState Read(string id)
        {
            World.Settle();
            return World.Await(() => World.Client.States<MailboxState>().GetAsync(id))!;
        }

        public IReadOnlyList<FailingWork> Failures() => World.Await(() => World.Client.ReadFailuresAsync(Mailbox.Name)).Items;
    }
}
