using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>Takes a loan back by some hours, and compares its calls with those that it had made in them.</summary>
public abstract class LostHoursHarness : LoanHarness
{
    private protected const string Loan = "loan/a";
    private protected const ulong MinuteMs = 60_000;

    private protected LostHoursHarness() => Build = BuildOf(typeof(HourlyLoan));

    public enum Return
    {
        Restore,
        PutBack,
        PutBackWithoutTimers,
    }

    private protected List<OwedItem> LostCalls { get; } = [];

    private protected static OwedItem[] CallsOf(TestShard shard) =>
        [.. OwedListing.ReadAll(shard.Machine.Tables).Where(item => item.Call.AnswerToken != 0).OrderBy(item => item.Number)];

    private protected static IEnumerable<OwedItem> HeldMessagesOf(TestShard shard) =>
        OwedListing.ReadAll(shard.Machine.Tables).Where(item => item is { Queue: OwedQueues.Messages, HeldAs.IsEmpty: false });

    private protected static void Confirm(TestShard shard)
    {
        ulong version = shard.Machine.Tables.RowOf("loan/a"u8).Version;
        var outcome = new Outcome { Origin = new Origin(), Reply = new CallReply(), Steering = Steering.Confirm };
        var commit = new Commit { ExpectedVersion = version, Outcomes = { outcome } };
        Assert.Equal(Verdict.Done, shard.Apply(new EntityRequest { Key = ByteString.CopyFromUtf8(Loan), Commit = commit }));
    }

    private protected OwedItem[] NewCallsOf(TestShard shard) =>
        [.. CallsOf(shard).Where(call => !LostCalls.Exists(lost => lost.Number == call.Number))];

    private protected bool[] HoldsOf(TestShard shard) => [.. NewCallsOf(shard).Select(call => !call.HeldAs.IsEmpty)];

    /// <summary>What a provider would see of the calls that are not held: each bill under one key, and each key for one bill.</summary>
    private protected void AssertKeysAreRight(TestShard shard)
    {
        (ByteString Key, string Bill)[] seen =
        [
            .. LostCalls.Concat(NewCallsOf(shard).Where(call => call.HeldAs.IsEmpty))
                .Select(call => (call.Id, call.Call.Message.Json.ToStringUtf8())).Distinct(),
        ];
        Assert.Distinct(seen.Select(each => each.Bill));
        Assert.Distinct(seen.Select(each => each.Key));
    }

    private protected Task CallAsync(TestShard shard, object request) =>
        HandleAsync(shard, new EntityCall { Key = ByteString.CopyFromUtf8(Loan), Message = Encode(request) }, new Origin());

    private protected Task RunHoursAsync(TestShard shard, int hours) => RunAsync(shard, [1, .. Enumerable.Repeat(10 * MinuteMs, 6 * hours)]);

    private protected async Task<TestShard> OpenAsync(object terms, int? version = null)
    {
        var shard = new TestShard(version ?? EntityMachine.Definition.Version);
        Send(shard, terms);
        await RunAsync(shard, 0);
        return shard;
    }

    /// <summary>Takes a backup, lets the loan go on for these hours and a few minutes, and takes it back.</summary>
    private protected async Task<TestShard> GoBackAsync(object terms, Return way, int hours)
    {
        TestShard former = await OpenAsync(terms);
        former.Wait(1);
        TestShard shard = way == Return.Restore ? former.Restore(incarnation: 8) : former;
        PutBack line = way == Return.PutBackWithoutTimers ? new PutBack { KeepsTimersSince = former.Now } : former.Export(Loan);
        ByteString state = former.Machine.Tables.RowOf("loan/a"u8).State;
        await RunAsync(former, [.. Enumerable.Repeat(10 * MinuteMs, 6 * hours), 5 * MinuteMs]);
        LostCalls.AddRange(CallsOf(former));
        shard.Now = former.Now + MinuteMs;
        if (way != Return.Restore)
        {
            EntityRequest putBack = shard.RequestOf(Loan, new Outcome { PutBack = line });
            putBack.Commit.Outcomes[0].State = state;
            Assert.Equal(Verdict.Done, shard.Apply(putBack));
        }

        return shard;
    }
}
