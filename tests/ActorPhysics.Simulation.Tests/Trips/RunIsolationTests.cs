using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>Messages that travel together have the results that they would have alone.</summary>
public sealed class RunIsolationTests
{
    // The tests of one class run one after the other.
    private static EntityClient? _receiversClient;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_read_in_a_handler_sees_what_the_earlier_messages_have_stored(int shard) =>
        Play(shard, to => new AddAndCount(to), (_, receiver) => Assert.Equal([0, 1, 2, 0, 4], receiver.Numbers));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_slow_message_does_not_make_the_question_before_it_time_out(int shard) =>
        Play(shard, to => new AskAndHang(to), (sender, _) => Assert.Equal([1], sender.Numbers));

    private static void Play(int shard, Func<string, object> request, Action<TallyState, TallyState> check) =>
        TripWorld.Play(machines => machines.AddEntity<Tally>(Tally.Name), world =>
        {
            string sender = world.NewId(Tally.Name, 0);
            string receiver = world.NewId(Tally.Name, shard);
            _receiversClient = world.ClientOf(shard);

            world.Count(() => world.Client.Get<Tally>(sender).AskAsync(request(receiver)));
            world.Stage.Pass(TimeSpan.FromSeconds(4));

            check(Read(sender), Read(receiver));

            TallyState Read(string id) => world.Await(() => world.Client.States<TallyState>().GetAsync(id)) ?? new TallyState();
        });

    internal sealed record AddAndCount(string To);

    internal sealed record AskAndHang(string To);

    internal sealed record AddZero;

    internal sealed record AddStoredCount;

    internal sealed record GetCount : IRequest<int>;

    internal sealed record Hang;

    internal sealed class TallyState
    {
        public List<int> Numbers { get; } = [];
    }

    internal sealed class Tally : Entity<TallyState>
    {
        public const string Name = "tally";

        public void Handle(AddAndCount request)
        {
            Send<Tally>(request.To, new AddZero());
            Send<Tally>(request.To, new AddStoredCount());
            Send<Tally>(request.To, new AddStoredCount());
            Send<Tally>(request.To, new AddZero());
            Send<Tally>(request.To, new AddStoredCount());
        }

        public void Handle(AskAndHang request)
        {
            Send<Tally>(request.To, new AddZero());
            this.Ask<Tally>(request.To, new GetCount(), TimeSpan.FromSeconds(2));
            Send<Tally>(request.To, new Hang());
        }

        public void Handle(AddZero _) => State.Numbers.Add(0);

        public int Handle(GetCount _) => State.Numbers.Count;

        public void Handle(Answer<GetCount, int> answer) => State.Numbers.Add(answer.Failure is null ? answer.Reply : -1);

        public async Task HandleAsync(AddStoredCount _)
        {
            TallyState? stored = await _receiversClient!.States<TallyState>().GetAsync(Id).ConfigureAwait(true);
            State.Numbers.Add(stored?.Numbers.Count ?? 0);
        }

        public async Task HandleAsync(Hang _) => State.Numbers.Add(await new TaskCompletionSource<int>().Task.ConfigureAwait(true));
    }
}
