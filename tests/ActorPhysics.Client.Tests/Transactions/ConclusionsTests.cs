using System.Buffers;
using System.Text;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Tests.Transactions;

public sealed class ConclusionsTests
{
    private readonly SlowGroup _group = new();
    private readonly Conclusions _conclusions;

    public ConclusionsTests() => _conclusions = new Conclusions(_group, ClientRuntime.Default);

    [Fact]
    public async Task It_leaves_with_the_next_transaction_for_the_group()
    {
        Task<PartReply?>[] both = [Ask(1), Ask(2)];
        Assert.Empty(_group.Asked);

        _conclusions.Accompany(Anchor("elsewhere"));
        Assert.Empty(_group.Asked);
        _conclusions.Accompany(Anchor());
        Assert.Equal(["1 2"], _group.Asked);
        _group.Answer();
        Assert.Equal([1UL, 2UL], (await Task.WhenAll(both).Soon()).Select(reply => reply!.Answer.Time.UnixMilliseconds));
    }

    [Fact]
    public async Task Without_company_it_leaves_after_a_moment()
    {
        Task<PartReply?> urgent = Ask(1);
        _group.Time.Advance(TimeSpan.FromMilliseconds(5));
        await _group.IsAskedAsync("1").Soon();
        _group.Answer();
        Assert.NotNull(await urgent.Soon());
    }

    [Fact]
    public async Task What_missed_its_time_during_a_request_goes_right_after_it()
    {
        Task<PartReply?> first = Ask(1);
        _conclusions.Accompany(Anchor());
        Task<PartReply?>[] others = [Ask(2), Ask(3)];
        _conclusions.Accompany(Anchor());
        Task<PartReply?> last = Ask(4);
        Assert.Equal(["1"], _group.Asked);

        _group.Answer();
        Assert.Equal(1UL, (await first.Soon())!.Answer.Time.UnixMilliseconds);
        await _group.IsAskedAsync("2 3 4").Soon();
        _group.Answer();
        Assert.Equal([2UL, 3UL, 4UL], (await Task.WhenAll([.. others, last]).Soon()).Select(reply => reply!.Answer.Time.UnixMilliseconds));
    }

    [Fact]
    public async Task What_came_up_during_a_request_waits_for_company_of_its_own()
    {
        Task<PartReply?> first = Ask(1);
        _conclusions.Accompany(Anchor());
        Task<PartReply?> second = Ask(2);
        _group.Answer();
        Assert.NotNull(await first.Soon());
        Assert.Equal(["1"], _group.Asked);

        _group.Time.Advance(TimeSpan.FromMilliseconds(5));
        await _group.IsAskedAsync("2").Soon();
        _group.Answer();
        Assert.NotNull(await second.Soon());
    }

    [Fact]
    public async Task Nothing_waits_for_company_when_somebody_met_a_lock()
    {
        Task<PartReply?> waiting = Ask(1);
        _conclusions.Hurry();
        await _group.IsAskedAsync("1").Soon();
        Task<PartReply?> next = Ask(2);
        _group.Answer();
        Assert.NotNull(await waiting.Soon());
        await _group.IsAskedAsync("2").Soon();
        _group.Answer();
        Assert.NotNull(await next.Soon());

        _group.Time.Advance(TimeSpan.FromSeconds(1));
        _ = Ask(3);
        Assert.Equal(["1", "2"], _group.Asked);
    }

    [Fact]
    public async Task That_all_have_heard_can_wait_longer()
    {
        Task<PartReply?> patient = Ask(1, CommandKind.Settle);
        _group.Time.Advance(TimeSpan.FromMilliseconds(5));
        Assert.Empty(_group.Asked);
        Task<PartReply?> urgent = Ask(2);
        _group.Time.Advance(TimeSpan.FromMilliseconds(5));
        await _group.IsAskedAsync("1 2").Soon();
        _group.Answer();
        Assert.NotNull(await patient.Soon());
        Assert.NotNull(await urgent.Soon());

        Task<PartReply?> alone = Ask(3, CommandKind.Settle);
        _group.Time.Advance(TimeSpan.FromSeconds(1));
        await _group.IsAskedAsync("3").Soon();
        _group.Answer();
        Assert.NotNull(await alone.Soon());
    }

    [Fact]
    public async Task A_request_that_fails_says_nothing_of_any_and_the_next_ones_are_sent()
    {
        Task<PartReply?> lost = Ask(1);
        _conclusions.Accompany(Anchor());
        Task<PartReply?> next = Ask(2);
        _conclusions.Accompany(Anchor());
        _group.Fail(new RequestTimedOutException("lost"));
        Assert.Null(await lost.Soon());

        await _group.IsAskedAsync("2").Soon();
        _group.Answer();
        Assert.NotNull(await next.Soon());
    }

    [Fact]
    public async Task An_unexpected_error_reaches_who_waits_and_the_next_ones_are_sent()
    {
        Task<PartReply?> broken = Ask(1);
        _conclusions.Accompany(Anchor());
        Task<PartReply?> next = Ask(2);
        _conclusions.Accompany(Anchor());
        _group.Fail(new InvalidOperationException("broken"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => broken.Soon());

        await _group.IsAskedAsync("2").Soon();
        _group.Answer();
        Assert.NotNull(await next.Soon());
    }

    private static PartAnchor Anchor(string space = "") => new(space, new GroupId(1), SpaceKey.OfText("a"));

    private Task<PartReply?> Ask(int number, CommandKind kind = CommandKind.Finish) => _conclusions.AskAsync(kind, Anchor(), Encoding.UTF8.GetBytes($"{number}"));

    /// <summary>Answers each order with a time that is its payload, when the test says so.</summary>
    private sealed class SlowGroup : ITransactionCarrier
    {
        private readonly Dictionary<string, TaskCompletionSource> _expected = [];
        private readonly Lock _gate = new();
        private TaskCompletionSource<Reply<ReadOnlyMemory<byte>>> _open = new();

        public List<string> Asked { get; } = [];
        public ManualClock Time { get; } = new();
        public TimeProvider Clock => Time;
        public TimeSpan RequestTimeout => TimeSpan.FromSeconds(10);
        public TimeSpan AttemptTimeout => TimeSpan.FromSeconds(1);

        public Task IsAskedAsync(string orders)
        {
            lock (_gate)
            {
                _expected.TryAdd(orders, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
                if (Asked.Contains(orders))
                {
                    _expected[orders].TrySetResult();
                }

                return _expected[orders].Task;
            }
        }

        public void Answer()
        {
            var answers = new ArrayBufferWriter<byte>();
            foreach (string order in Asked[^1].Split(' '))
            {
                new TransactionAnswer(PartState.Committed, default) { Time = new LogTime(ulong.Parse(order, System.Globalization.CultureInfo.InvariantCulture)) }.AddTo(answers);
            }

            _open.SetResult(new Reply<ReadOnlyMemory<byte>>(answers.WrittenMemory, default, default, default, default, default, default));
        }

        public void Fail(Exception trouble) => _open.SetException(trouble);

        public Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
        {
            Assert.Equal(CommandKind.Conclude, kind);
            var orders = new List<string>();
            var reader = new CommandBatchReader(payload.Span);
            while (reader.TryRead(out CommandView command))
            {
                orders.Add(Encoding.UTF8.GetString(command.Payload));
            }

            lock (_gate)
            {
                _open = new TaskCompletionSource<Reply<ReadOnlyMemory<byte>>>(TaskCreationOptions.RunContinuationsAsynchronously);
                Asked.Add(string.Join(' ', orders));
                _expected.GetValueOrDefault(Asked[^1])?.TrySetResult();
                return _open.Task;
            }
        }

        public Task<Reply<ReadOnlyMemory<byte>>> ReadAsync(PartAnchor anchor, ReadOnlyMemory<byte> query, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<ShardMap> MapOfAsync(string space, bool isFresh, TimeSpan timeout, CancellationToken cancellation) => throw new NotSupportedException();
    }
}
