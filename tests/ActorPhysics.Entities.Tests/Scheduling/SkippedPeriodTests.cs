using ActorPhysics.Entities.Machine;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A repeating timer bills each hour. It comes back from a backup, and fires once for all the hours since.</summary>
public sealed class SkippedPeriodTests : LoanHarness
{
    public SkippedPeriodTests() => Build = BuildOf(typeof(HourlyLoan));

    public enum Detour
    {
        None,
        Message,
        Timer,
    }

    public static TheoryData<bool, bool, int, bool> Cases
    {
        get
        {
            TheoryData<bool, bool, int, bool> cases = [];
            foreach ((bool isCron, bool isRestored) in ((bool, bool)[])[(false, false), (false, true), (true, false), (true, true)])
            {
                cases.Add(isCron, isRestored, 1, true);
                cases.Add(isCron, isRestored, 2, true);
                cases.Add(isCron, isRestored, 2, false);
            }

            return cases;
        }
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_subject_is_held_if_a_skipped_period_may_have_had_it(bool isCron, bool isRestored, int periods, bool hasSubject)
    {
        TestShard former = await OpenAsync(new Open(isCron, hasSubject));
        TestShard shard = isRestored ? former.Restore(incarnation: 8) : former;
        PutBack line = former.Export("loan/a");
        await RunAsync(former, [.. Enumerable.Repeat(HourMs, periods)]);
        HashSet<string> firstKeys = [.. CallsOf(former).Select(call => call.Id.ToBase64())];
        shard.Now = former.Now + 60_000;
        if (!isRestored)
        {
            shard.Commit("loan/a", new Outcome { PutBack = line });
        }

        await RunAsync(shard, 1);

        OwedItem repeat = CallsOf(shard).MaxBy(call => call.Number)!;
        bool hasNewKey = !firstKeys.Contains(repeat.Id.ToBase64());
        Assert.Equal((periods == 2 && hasSubject, hasNewKey), (hasNewKey, !repeat.HeldAs.IsEmpty));
        Assert.Equal(isRestored ? 1 : periods + 1, CallsOf(shard).Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_periods_of_an_outage_hold_nothing(bool isCron)
    {
        TestShard shard = await OpenAsync(new Open(isCron, HasSubject: true));

        await RunAsync(shard, 3 * HourMs);

        Assert.Empty(Assert.Single(CallsOf(shard)).HeldAs);
    }

    [Theory]
    [InlineData(Detour.Message)]
    [InlineData(Detour.Timer)]
    public async Task A_subject_is_held_after_a_detour(Detour detour)
    {
        TestShard shard = await RestoreAfterThreeHoursAsync(new Open(IsCron: false, HasSubject: true, detour));

        await RunAsync(shard, 1, 60_000);

        Assert.NotEmpty(Assert.Single(CallsOf(shard)).HeldAs);
        Assert.EndsWith("requeue it with --force.", OwedListing.ReadDead(shard.Machine.Tables).Single().Reason.Split(" It is number")[0]);
    }

    [Fact]
    public async Task Later_firings_are_held_until_an_operator_decides()
    {
        TestShard shard = await RestoreAfterThreeHoursAsync(new Open(IsCron: false, HasSubject: true));

        await RunAsync(shard, 1, HourMs);
        Assert.Equal(2, shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        await RunAsync(shard, HourMs);

        Assert.Equal([false, false, false], CallsOf(shard).Select(call => !call.HeldAs.IsEmpty));
    }

    [Fact]
    public async Task Only_the_timer_is_in_doubt_and_only_for_as_long_as_it_was_overdue()
    {
        TestShard shard = await RestoreAfterThreeHoursAsync(new Open(IsCron: false, HasSubject: true));
        await RunAsync(shard, 1);

        Send(shard, new Due(HasSubject: true));
        await RunAsync(shard, 1, HourMs, HourMs, HourMs);

        Assert.Equal([true, false, true, true, false], CallsOf(shard).Select(call => !call.HeldAs.IsEmpty));
    }

    private static OwedItem[] CallsOf(TestShard shard) =>
        [.. OwedListing.ReadAll(shard.Machine.Tables).Where(item => item.Call.AnswerToken != 0)];

    private async Task<TestShard> OpenAsync(Open open)
    {
        var shard = new TestShard(EntityMachine.Definition.Version);
        Send(shard, open);
        await RunAsync(shard, 0);
        return shard;
    }

    private async Task<TestShard> RestoreAfterThreeHoursAsync(Open open)
    {
        TestShard shard = (await OpenAsync(open)).Restore(incarnation: 8);
        shard.Now += (3 * HourMs) + 60_000;
        return shard;
    }

    internal sealed record Open(bool IsCron, bool HasSubject, Detour Detour = Detour.None);

    internal sealed record Due(bool HasSubject, Detour Detour = Detour.None);

    internal sealed record Fee : IRequest<string>;

    internal sealed record Interest(int Hour) : IRequest<string>, IHasSubject
    {
        string IHasSubject.Subject => $"{Hour}";
    }

    internal sealed class HourlyState
    {
        public int Paid { get; set; }
    }

    internal sealed class HourlyLoan : Entity<HourlyState>
    {
        public void Handle(Open open)
        {
            if (open.IsCron)
            {
                SetCronTimer("bill", "0 * * * *", "UTC", new Due(open.HasSubject, open.Detour));
            }
            else
            {
                SetTimer("bill", TimeSpan.FromHours(1), new Due(open.HasSubject, open.Detour), period: TimeSpan.FromHours(1));
            }
        }

        public void Handle(Due due)
        {
            if (due.Detour == Detour.Message)
            {
                Send<HourlyLoan>(Id, due with { Detour = Detour.None });
            }
            else if (due.Detour == Detour.Timer)
            {
                SetTimer("charge", TimeSpan.FromMinutes(1), due with { Detour = Detour.None });
            }
            else if (due.HasSubject)
            {
                Call("cards", new Interest(Now.Hour));
            }
            else
            {
                Call("cards", new Fee());
            }
        }

        public void Handle(Answer<Fee, string> _) => State.Paid++;

        public void Handle(Answer<Interest, string> _) => State.Paid++;
    }
}
