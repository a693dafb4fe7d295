using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>Anna pays Ben 70 of her 100 cents. The payment fails, and she is erased with her balance kept.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class KeptLetterTests
{
    private const string Settings = "group-defaults.members = [1]\nconfig.auto-split = off\n"
        + "effects { min-backoff = 10 ms, max-backoff = 200 ms, max-attempts = 100000 }";

    private const string Memo = "for the secret dinner";

    // The tests of a class run one after another.
    private static volatile bool _isLaneBlocked;

    private volatile bool _isBankOpen;
    private long _paidOut;

    public enum Way
    {
        Message,

        /// <summary>The receiver's handler refuses it if the purse does not exist.</summary>
        CheckedMessage,

        /// <summary>It throws instead, until the message is given up.</summary>
        ThrowingMessage,
        Question,
        Questions,
        PlainMessage,
        PlainCall,
    }

    [Theory]
    [InlineData(Host.Standalone, Way.Message, true)]
    [InlineData(Host.Akka, Way.Message, false)]
    [InlineData(Host.Standalone, Way.CheckedMessage, true)]
    [InlineData(Host.Akka, Way.Question, true)]
    [InlineData(Host.Standalone, Way.Questions, true)]
    public async Task A_payment_is_not_lost_if_both_sides_are_erased(Host host, Way way, bool erasesSenderFirst)
    {
        await using HostCluster cluster = await StartAsync(host);
        await PayBehindKnockAsync(cluster, way);
        await AskAsync(cluster, "ben", new Close(KeepsBalance: way != Way.CheckedMessage));
        await FailAndEraseAsync(cluster, erasesSenderFirst);

        await AskAsync(cluster, "ben", new Fill(0));
        await RequeueKeptLetterAsync(cluster);

        bool isRefunded = way is Way.Question or Way.Questions;
        await UntilBalanceAsync(cluster, isRefunded ? "anna" : "ben", isRefunded ? 100 : 70);
        await UntilBalanceAsync(cluster, isRefunded ? "ben" : "anna", isRefunded ? 0 : 30);
    }

    [Fact]
    public async Task A_payment_whose_handler_throws_for_an_erased_receiver_is_kept_too()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, "effects.max-attempts = 2");
        _isLaneBlocked = false;
        await AskAsync(cluster, "ben", new Close(KeepsBalance: false));
        await AskAsync(cluster, "anna", new Transfer(Way.ThrowingMessage, 70));
        await FailAndEraseAsync(cluster, erasesSenderFirst: false);

        await AskAsync(cluster, "ben", new Fill(0));
        await RequeueKeptLetterAsync(cluster);

        await UntilBalanceAsync(cluster, "ben", 70);
    }

    [Theory]
    [InlineData(Way.Question)]
    [InlineData(Way.Questions)]
    public async Task The_refund_of_a_sender_that_keeps_no_state_is_a_letter_with_the_amount(Way way)
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await PayBehindKnockAsync(cluster, way);
        await AskAsync(cluster, "ben", new Close(KeepsBalance: true));
        await FailAndEraseAsync(cluster, erasesSenderFirst: true, keepsBalance: false);

        Assert.Contains("\"cents\":70", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
        await RequeueKeptLetterAsync(cluster);

        await UntilBalanceAsync(cluster, "anna", 70);
    }

    [Theory]
    [InlineData(Way.PlainMessage, true)]
    [InlineData(Way.PlainMessage, false)]
    [InlineData(Way.PlainCall, true)]
    public async Task A_plain_payment_outlasts_any_failure(Way way, bool erasesSenderFirst)
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await PayBehindKnockAsync(cluster, way);
        await AskAsync(cluster, "ben", new Freeze(true));
        await FailAndEraseAsync(cluster, erasesSenderFirst);

        await AskAsync(cluster, "ben", new Freeze(false));
        _isBankOpen = true;
        await RequeueKeptLetterAsync(cluster);

        await HostCluster.UntilAsync(async () => Interlocked.Read(ref _paidOut) + await BalanceOfAsync(cluster, "ben") == 70);
    }

    [Fact]
    public async Task A_payment_that_may_be_lost_loses_its_data_after_any_other_failure()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await PayBehindKnockAsync(cluster, Way.Message);
        await AskAsync(cluster, "ben", new Freeze(true));
        await FailAndEraseAsync(cluster, erasesSenderFirst: true);

        Assert.Contains("its data is erased", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
        await cluster.SucceedsAsync("entities", "scrub");
        Assert.Empty(FileSearch.Find(cluster.DataOf(1), Memo));
    }

    [Fact]
    public async Task A_kept_letter_is_reported_across_a_split_until_its_drop_removes_the_data()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await PayBehindKnockAsync(cluster, Way.Message);
        await AskAsync(cluster, "ben", new Close(KeepsBalance: true));
        await FailAndEraseAsync(cluster, erasesSenderFirst: false);
        var control = new ControlClient(await cluster.ConnectAsync());
        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("entities", 2)).IsSo);
        await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);
        await UntilPendingAsync(cluster, 1);

        CliResult scrub = await cluster.RunAsync("entities", "scrub", "--wait", "2s");
        Assert.NotEqual(0, scrub.ExitCode);
        Assert.Contains("pending: 1 ", scrub.Output, StringComparison.Ordinal);

        await cluster.SucceedsAsync("outbox", "drop", "--all");
        await cluster.SucceedsAsync("entities", "scrub");
        Assert.Empty(FileSearch.Find(cluster.DataOf(1), Memo));
    }

    private static Task AskAsync(HostCluster cluster, string id, object request) => cluster.EntitiesOf(1).Get("purse", id).AskAsync(request);

    private static async Task<long> BalanceOfAsync(HostCluster cluster, string id) =>
        (await cluster.EntitiesOf(1).States<PurseState>().GetAsync(id))?.Cents ?? -1;

    private static Task UntilBalanceAsync(HostCluster cluster, string id, long cents) =>
        HostCluster.UntilAsync(async () => await BalanceOfAsync(cluster, id) == cents);

    private static Task UntilPendingAsync(HostCluster cluster, long pending) => HostCluster.UntilAsync(async () =>
        (long)JsonNode.Parse((await cluster.RunAsync("entities", "scrub", "--status", "--json")).Output)!["pending"]! == pending);

    private static async Task PayBehindKnockAsync(HostCluster cluster, Way way)
    {
        _isLaneBlocked = true;
        await cluster.SucceedsAsync("outbox", "pause", "bank");
        await AskAsync(cluster, "ben", new Fill(0));
        await AskAsync(cluster, "anna", new Fill(100));
        await AskAsync(cluster, "anna", new Transfer(way, 70));
        long sent = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await HostCluster.UntilAsync(() => Task.FromResult(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > sent));
    }

    private static async Task FailAndEraseAsync(HostCluster cluster, bool erasesSenderFirst, bool keepsBalance = true)
    {
        await (erasesSenderFirst ? EraseAsync() : Task.CompletedTask);
        _isLaneBlocked = false;
        await cluster.SucceedsAsync("outbox", "resume", "bank");
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("outbox", "--dead")).Contains("purse/", StringComparison.Ordinal));
        await (erasesSenderFirst ? Task.CompletedTask : EraseAsync());

        Task EraseAsync() => AskAsync(cluster, "anna", new Close(keepsBalance));
    }

    private static async Task RequeueKeptLetterAsync(HostCluster cluster)
    {
        await UntilPendingAsync(cluster, 1);
        Assert.Contains("it keeps its data until", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
        Assert.StartsWith("1 ", await cluster.SucceedsAsync("outbox", "requeue", "--all"), StringComparison.Ordinal);
        await UntilPendingAsync(cluster, 0);
    }

    private async Task<HostCluster> StartAsync(Host host, string settings = "")
    {
        const string SmallLog = "{ segment-bytes = 16 MiB, disk-reserve-bytes = 0 }";
        HostCluster cluster = await new HostCluster(host, nodes: 1, $"{Settings}\n{settings}\n{(host == Host.Akka ? "wal" : "journal")} {SmallLog}")
        {
            Machines = (_, machines) => machines.AddEntity<Purse>("purse"),
            Effects = (_, effects) => effects.AddService<Payout>("bank", (payout, _, _) => _isBankOpen
                ? Task.FromResult(Interlocked.Add(ref _paidOut, payout.Cents))
                : throw new RefusedException("The bank is closed.")),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed record Fill(long Cents);

    internal sealed record Transfer(Way Way, long Cents);

    internal sealed record Knock;

    internal sealed record Close(bool KeepsBalance);

    internal sealed record Freeze(bool IsFrozen);

    [MayBeLostOnErasure]
    internal sealed record Credit(long Cents, string Memo, bool NeedsPurse = false) : IRequest<bool>;

    [MayBeLostOnErasure]
    internal sealed record FussyCredit(long Cents);

    internal sealed record PlainCredit(long Cents);

    internal sealed record Payout(long Cents);

    internal sealed class PurseState
    {
        public long Cents { get; set; }

        public bool IsOpen { get; set; }

        public bool IsFrozen { get; set; }
    }

    internal sealed class Purse : Entity<PurseState>
    {
        public void Handle(Fill fill)
        {
            State.Cents += fill.Cents;
            State.IsOpen = true;
        }

        public void Handle(Knock _) => Assert.False(_isLaneBlocked);

        public void Handle(Freeze freeze) => State.IsFrozen = freeze.IsFrozen;

        public void Handle(Close close)
        {
            if (close.KeepsBalance)
            {
                this.EraseAndKeep(new PurseState { Cents = State.Cents });
            }
            else
            {
                this.Erase();
            }
        }

        public void Handle(Transfer transfer)
        {
            State.Cents -= transfer.Cents;
            Send<Purse>("ben", new Knock());
            var credit = new Credit(transfer.Cents, Memo, NeedsPurse: transfer.Way == Way.CheckedMessage);
            Action pay = transfer.Way switch
            {
                Way.Question => () => this.Ask<Purse>("ben", credit, Timeout.InfiniteTimeSpan),
                Way.Questions => () => this.AskAll<Purse, Credit>([("ben", credit)], Timeout.InfiniteTimeSpan),
                Way.ThrowingMessage => () => Send<Purse>("ben", new FussyCredit(transfer.Cents)),
                Way.PlainMessage => () => Send<Purse>("ben", new PlainCredit(transfer.Cents)),
                Way.PlainCall => () => Call("bank", new Payout(transfer.Cents)),
                _ => () => Send<Purse>("ben", credit),
            };
            pay();
        }

        public bool Handle(Credit credit)
        {
            State.Cents += State.IsFrozen || (credit.NeedsPurse && !Exists) ? throw new RefusedException("It takes no payment.") : credit.Cents;
            return true;
        }

        public void Handle(FussyCredit credit) => State.Cents += Exists ? credit.Cents : throw new InvalidOperationException("No such purse.");

        public void Handle(PlainCredit credit) => Handle(new Credit(credit.Cents, Memo: ""));

        public void Handle(Answer<Credit, bool> answer) => State.Cents += answer.Failure is null ? 0 : answer.Request.Cents;

        public void Handle(Answers<Credit, bool> answers) => Handle(answers[0]);
    }
}
