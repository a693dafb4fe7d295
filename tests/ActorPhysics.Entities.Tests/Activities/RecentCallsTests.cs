using ActorPhysics.Entities.Activities;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Activities;

public sealed class RecentCallsTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(RecentCalls.StepMs);

    private readonly SetClock _clock = new();

    private RecentCalls Recent => field ??= new RecentCalls(_clock);

    [Fact]
    public void A_busy_key_is_found_among_many_rare_ones_with_few_counters()
    {
        const int Capacity = 16, Keys = 20_000;
        var keys = new FrequentKeys(Capacity);
        for (int i = 0; i < Keys; i++)
        {
            keys.Add(ByteString.CopyFromUtf8(i % 5 == 4 ? "busy" : $"rare-{i}"));
            Assert.InRange(keys.Counts.Count, 0, Capacity);
        }

        Assert.InRange(keys.Counts[ByteString.CopyFromUtf8("busy")], (Keys / 5) - (Keys / (Capacity + 1)), Keys / 5);
    }

    [Fact]
    public void Calls_leave_the_busiest_after_a_minute_and_the_report_after_five()
    {
        Call("Add");
        _clock.Now += RecentCalls.MinuteAge * Step;
        Assert.Single(Recent.Read().Busiest);

        _clock.Now += Step;
        Assert.Empty(Recent.Read().Busiest);
        Assert.Equal(RecentCalls.MinuteAge + 1u, Recent.Read().Requests.Single().Steps.Single().Age);

        _clock.Now += (RecentCalls.Steps - RecentCalls.MinuteAge - 1) * Step;
        Assert.Empty(Recent.Read().Requests);
        Call("Add");
        Assert.Equal(1, Recent.Read().Requests.Single().Steps.Single().Done);
    }

    [Fact]
    public void After_the_clock_is_set_back_no_call_lies_in_the_future()
    {
        Call("Before");
        _clock.Now -= Step;
        Call("After");

        Assert.Equal("After", Recent.Read().Requests.Single().Request);
    }

    [Fact]
    public void Past_its_bound_a_report_keeps_its_total_and_the_request_that_failed()
    {
        for (int i = 0; i < 400; i++)
        {
            Call($"Request{i / 2}");
        }

        Call("Rare", ReplyKind.Failed);

        NodeActivity report = Recent.Read();
        Assert.Equal(RecentCalls.MaxRequests + 1, report.Requests.Count);
        Assert.Equal(401, CallTallies.Sum(report.Requests.SelectMany(request => request.Steps)).CountCalls());
        Assert.Contains(report.Requests, request => request.Request == "Rare");
    }

    [Fact]
    public void The_quantiles_of_a_sum_are_those_of_all_its_calls()
    {
        CallTally[] nodes = [new(), new()];
        for (int ms = 1; ms <= 1000; ms++)
        {
            nodes[ms <= 900 ? 0 : 1].AddCall(ReplyKind.Done, stateBytes: ms, TimeSpan.FromMilliseconds(ms));
        }

        CallTally sum = CallTallies.Sum(nodes);
        Assert.InRange(sum.QuantileMs(0.5)!.Value, 400, 600);
        Assert.InRange(sum.QuantileMs(0.99)!.Value, 800, 1200);
        Assert.Equal(1000, sum.LargestStateBytes);
        Assert.Null(new CallTally { Conflicts = 1 }.QuantileMs(0.5));
    }

    private void Call(string request, ReplyKind kind = ReplyKind.Done) =>
        Recent.CallEnded(ByteString.CopyFromUtf8("wallet/anna"), "wallet", request, kind, stateBytes: 0, TimeSpan.Zero);

    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
