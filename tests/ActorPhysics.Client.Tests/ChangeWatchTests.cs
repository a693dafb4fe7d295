using ActorPhysics.Client.Streams;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Client.Tests;

public sealed class ChangeWatchTests : IAsyncLifetime
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    private readonly ManualClock _clock = new();
    private ActorPhysicsClient _client = null!;
    private ChangeWatch _watch = null!;

    private FakeCluster Cluster { get; } = new(nodes: 1) { Intercept = call => call.Kind == RequestKind.AwaitChange };

    private List<FakeCall> Waits => Cluster.Calls.FindAll(call => call.Kind == RequestKind.AwaitChange);

    public async Task InitializeAsync()
    {
        _client = await Cluster.ConnectAsync(options => options with { Clock = _clock, AttemptTimeout = TimeSpan.FromSeconds(1) });
        _watch = new ChangeWatch(_client, isLive: true);
        await _client.ReadText("finds the leader").Soon();
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await Cluster.DisposeAsync();
    }

    [Fact]
    public async Task An_idle_reader_sends_one_request_in_five_seconds_and_no_probe()
    {
        int before = Cluster.Received;
        Task changed = WaitAsync("a");
        for (int round = 0; round < 12; round++)
        {
            FakeCall held = await HeldAsync(round);
            _clock.Advance(AwaitChangeOperation.MaxWait);
            held.Succeed(AwaitChangeOperation.Unchanged);
        }

        FakeCall last = await HeldAsync(12);
        Assert.False(changed.IsCompleted);
        last.Succeed([]);
        await changed.Soon();
        Assert.Equal(13, Cluster.Received - before);
    }

    [Fact]
    public async Task A_wait_for_an_unchanged_answer_is_kept_while_another_answer_changes()
    {
        for (int round = 1; round <= 3; round++)
        {
            Task changed = WaitAsync("idle", $"busy {round}");
            (await HeldAsync(round)).Succeed([]);
            await changed.Soon();
        }

        Assert.Equal(4, Waits.Count);
    }

    [Fact]
    public async Task A_wait_at_a_silent_node_ends() => await PassTimeUntilAsync(WaitAsync("a"));

    [Fact]
    public async Task A_wait_ends_with_its_connection()
    {
        Task ended = WaitAsync("a");
        (await HeldAsync(0)).Drop();

        await Waiting.Until(() => _client.GetCore().Pending.Count == 0);
        await PassTimeUntilAsync(ended);
    }

    [Fact]
    public async Task A_reader_polls_a_node_that_refuses_waits_and_asks_it_again_later()
    {
        Task refused = WaitAsync("a");
        (await HeldAsync(0)).Answer(ResponseOutcome.Overloaded);
        await Waiting.Until(() => _clock.HasTimerIn(TimeSpan.FromMilliseconds(4)));
        _clock.Advance(Step);
        await refused.Soon();

        Task poll = WaitAsync("a");
        Assert.False(poll.IsCompleted);
        _clock.Advance(Step);
        await poll.Soon();
        Assert.Single(Waits);

        _clock.Advance(TimeSpan.FromMinutes(1));
        Task changed = WaitAsync("a");
        (await HeldAsync(1)).Succeed([]);
        await changed.Soon();
    }

    private Task WaitAsync(params string[] answers) =>
        _watch.WaitAsync(answers.Select(answer => new KnownAnswer(FakeCluster.Group, null, ByteString.Empty, ByteString.CopyFromUtf8(answer))), hadNews: true, default);

    private async Task<FakeCall> HeldAsync(int index)
    {
        await Waiting.Until(() => Waits.Count > index);
        return Waits[index];
    }

    private Task PassTimeUntilAsync(Task task) => Waiting.Until(() =>
    {
        _clock.Advance(Step);
        return task.IsCompletedSuccessfully;
    });
}
