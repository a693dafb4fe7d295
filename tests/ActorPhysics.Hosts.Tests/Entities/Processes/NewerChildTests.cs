using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>The children of a payroll move money after a backup, and an operator puts back the payroll and the tills.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NewerChildTests
{
    private const long Opening = 100;
    private const long Paid = 1 + 2 + 3;

    private readonly ConcurrentQueue<(long Cents, string Key)> _calls = [];

    public enum Shape
    {
        Plain,
        ChildDeletesItself,
        ParentDeletesItself,
        Grandchildren,
        GivenId,
        TellsParent,
        PaysInHandler,
        AwaitsClient,
        AwaitsClientAndGoes,

        /// <summary>Each awaits a client, and the second deletes itself.</summary>
        OneAtOnce,
    }

    [Theory]
    [InlineData(Host.Standalone, Shape.Plain, 3)]
    [InlineData(Host.Akka, Shape.ChildDeletesItself, 3)]
    [InlineData(Host.Standalone, Shape.ParentDeletesItself, 3)]
    [InlineData(Host.Standalone, Shape.Grandchildren, 6)]
    [InlineData(Host.Standalone, Shape.GivenId, 1)]
    [InlineData(Host.Standalone, Shape.PaysInHandler, 3)]
    public async Task They_repeat_their_work_under_its_first_keys_after_each_import(Host host, Shape shape, int children)
    {
        await using HostCluster cluster = await StartAsync(host);
        string[] lines = await BackUpAsync(cluster, shape);
        await SettleAsync(cluster);

        for (int run = 0; run < 2; run++)
        {
            Assert.Contains($"{children} child processes", (await ImportAsync(cluster, lines)).Errors);
            Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
        }

        int payouts = shape == Shape.GivenId ? 1 : 3;
        Assert.Equal((3 * payouts, payouts), (_calls.Count, _calls.Distinct().Count()));
        Assert.Equal(shape == Shape.ParentDeletesItself ? null : Paid, (await ReadPayrollAsync(cluster))?.Reported);
    }

    [Fact]
    public async Task One_that_is_between_its_debit_and_its_credit_makes_both_once()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await cluster.SucceedsAsync("outbox", "pause", "bank");
        string[] lines = await BackUpAsync(cluster, Shape.Plain);
        await HostCluster.UntilAsync(async () => await CentsAsync(cluster, "a") == Opening - Paid);

        await ImportAsync(cluster, lines);
        await cluster.SucceedsAsync("outbox", "resume", "bank");

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
        Assert.Equal(Paid, (await ReadPayrollAsync(cluster))?.Reported);
    }

    [Fact]
    public async Task A_start_that_was_under_way_at_the_backup_runs_its_child_again()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await OpenAsync(cluster, Shape.Plain);
        await cluster.SucceedsAsync("entities", "pause", "payroll", "may");
        await cluster.EntitiesOf(1).Get("payroll", "may").AskAsync(new PayNow());
        string[] lines = await ExportAsync(cluster, thenResume: "--timers");
        await cluster.SucceedsAsync("entities", "resume", "payroll", "may");
        await SettleAsync(cluster);

        Assert.Contains("3 child processes", (await ImportAsync(cluster, lines)).Errors);

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
    }

    [Fact]
    public async Task They_are_left_alone_until_an_import_has_their_parent_and_their_receivers()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string[] lines = await BackUpAsync(cluster, Shape.Plain);
        await SettleAsync(cluster);

        Assert.Contains("reached no entity of this import", (await ImportAsync(cluster, lines[..1])).Errors);
        await SettleAsync(cluster);
        Assert.Contains("would be put back", (await ImportAsync(cluster, lines, "--dry-run")).Errors);
        Assert.Contains("which lose that work", (await ImportAsync(cluster, lines, "--keep-timers-running")).Errors);
        await SettleAsync(cluster);
        Assert.Equal(3, _calls.Count);
        await ImportAsync(cluster, lines);

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_parent_that_is_put_back_alone_gets_their_messages_again()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string[] lines = await BackUpAsync(cluster, Shape.TellsParent);
        await SettleAsync(cluster);

        await ImportAsync(cluster, lines[..1]);

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
        Assert.Equal(Paid, (await ReadPayrollAsync(cluster))?.Told);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_that_existed_before_its_start_is_put_back_only_by_its_own_line(bool hasLine)
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await cluster.EntitiesOf(1).Get("payout", "named").AskAsync(new Book(5));
        string[] lines = await BackUpAsync(cluster, Shape.GivenId);
        await SettleAsync(cluster);

        await ImportAsync(cluster, hasLine ? lines : lines[..^1]);

        long paid = hasLine ? Paid : 0;
        Assert.Equal((Opening - paid, Opening + paid), await SettleAsync(cluster));
        Assert.Equal(5, (await cluster.EntitiesOf(1).States<PayoutState>().GetAsync("named"))?.Fee);
    }

    [Theory]
    [InlineData(Host.Standalone, Shape.AwaitsClientAndGoes)]
    [InlineData(Host.Akka, Shape.AwaitsClient)]
    public async Task The_credit_and_the_end_of_one_that_is_gone_come_again_if_they_were_under_way(Host host, Shape shape)
    {
        await using HostCluster cluster = await StartAsync(host);
        string[] lines = await BackUpWithEndsUnderWayAsync(cluster, shape);
        await SettleAsync(cluster);
        foreach (string child in shape == Shape.AwaitsClient ? await UntilChildrenAsync(cluster, 3) : [])
        {
            await cluster.SucceedsAsync("entities", "delete", "payout", child, "--force");
        }

        await ImportAsync(cluster, lines);

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
        Assert.Equal(Paid, (await ReadPayrollAsync(cluster))?.Reported);
        long children = await cluster.EntitiesOf(1).States<PayoutState>().Where(each => each.Step == "Credit").CountAsync();
        Assert.Equal(shape == Shape.AwaitsClient ? 3 : 0, children);
    }

    [Fact]
    public async Task The_parent_keeps_the_result_of_one_that_ends_and_goes_before_it_is_started_again()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string[] lines = await BackUpAsync(cluster, Shape.OneAtOnce);
        await ApproveAsync(cluster, (await UntilChildrenAsync(cluster, 1))[0]);
        string[] children = await UntilChildrenAsync(cluster, 2);

        // The parent asks its first child again, which cannot answer yet.
        await cluster.SucceedsAsync("entities", "pause", "payout", children[0]);
        await ImportAsync(cluster, lines[..1]);
        await UntilChildrenAsync(cluster, 1);
        await ApproveAsync(cluster, children[1]);
        await HostCluster.UntilAsync(async () => !(await cluster.SucceedsAsync("outbox", "--json")).Contains(children[1]));
        await cluster.SucceedsAsync("entities", "resume", "payout", children[0]);
        await ApproveAsync(cluster, (await UntilChildrenAsync(cluster, 3))[2]);

        Assert.Equal((Opening - Paid, Opening + Paid), await SettleAsync(cluster));
        Assert.Equal(Paid, (await ReadPayrollAsync(cluster))?.Reported);
    }

    private static async Task<string[]> UntilChildrenAsync(HostCluster cluster, int count)
    {
        string[] ids = [];
        await HostCluster.UntilAsync(async () =>
            (ids = await cluster.EntitiesOf(1).ReadChildrenAsync("payroll", "may").Select(each => each.Id).ToArrayAsync()).Length == count);
        return ids;
    }

    private static async Task ApproveAsync(HostCluster cluster, string child)
    {
        await HostCluster.UntilAsync(async () => await cluster.EntitiesOf(1).States<PayoutState>().GetAsync(child) is not null);
        await cluster.EntitiesOf(1).Get("payout", child).AskAsync(new PayNow());
    }

    private static async Task<string[]> BackUpWithEndsUnderWayAsync(HostCluster cluster, Shape shape)
    {
        await OpenAsync(cluster, shape);
        await HostCluster.UntilAsync(async () => await CentsAsync(cluster, "a") == Opening - Paid);
        string[] children = await UntilChildrenAsync(cluster, 3);
        foreach (string child in children)
        {
            await cluster.SucceedsAsync("entities", "pause", "payout", child);
            await ApproveAsync(cluster, child);
        }

        string[] lines = await ExportAsync(cluster, thenResume: "--all");
        Assert.Equal(Opening, await CentsAsync(cluster, "b"));
        foreach (string child in children)
        {
            await cluster.SucceedsAsync("entities", "resume", "payout", child);
        }

        return lines;
    }

    private static Task<PayrollState?> ReadPayrollAsync(HostCluster cluster) => cluster.EntitiesOf(1).States<PayrollState>().GetAsync("may");

    private static async Task<long> CentsAsync(HostCluster cluster, string id) =>
        (await cluster.EntitiesOf(1).States<TillState>().GetAsync(id))!.Cents;

    private static async Task OpenAsync(HostCluster cluster, Shape shape)
    {
        await cluster.EntitiesOf(1).Get("till", "a").AskAsync(new Book(Opening));
        await cluster.EntitiesOf(1).Get("till", "b").AskAsync(new Book(Opening));
        await cluster.EntitiesOf(1).Get("payroll", "may").AskAsync(new Plan(shape));
    }

    private static async Task<string[]> BackUpAsync(HostCluster cluster, Shape shape)
    {
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await OpenAsync(cluster, shape);
        return await ExportAsync(cluster, thenResume: "--timers");
    }

    /// <summary>The payroll's line is the first.</summary>
    private static async Task<string[]> ExportAsync(HostCluster cluster, string thenResume)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("backup", backup);
        await cluster.SucceedsAsync("outbox", "resume", thenResume);
        string export = "";
        foreach (string type in (string[])["payroll", "till", "payout"])
        {
            export += (await cluster.RunAsync("entities", "export", type, "--backup", backup)).Output;
        }

        return export.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private static async Task<CliResult> ImportAsync(HostCluster cluster, string[] lines, params string[] options)
    {
        string file = Path.Combine(cluster.Folder, "lines.jsonl");
        await File.WriteAllLinesAsync(file, lines);
        CliResult import = await cluster.RunAsync(["entities", "import", file, "--force", .. options]);
        Assert.True(import.ExitCode == 0, import.ToString());
        return import;
    }

    /// <summary>Returns the balances, once the payroll has ended, and no message is pending or was given up.</summary>
    private static async Task<(long A, long B)> SettleAsync(HostCluster cluster)
    {
        await HostCluster.UntilAsync(async () => await ReadPayrollAsync(cluster) is null or { HasEnded: true }
            && JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
                .All(queue => (long)queue!["pending"]! + (long)queue["dead"]! == 0));
        return (await CentsAsync(cluster, "a"), await CentsAsync(cluster, "b"));
    }

    private async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Payroll>("payroll").AddEntity<Payout>("payout").AddEntity<Till>("till"),
            Effects = (_, effects) => effects.AddService<Clear, bool>("bank", (clear, key, _) =>
            {
                _calls.Enqueue((clear.Cents, key));
                return Task.FromResult(true);
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed record Plan(Shape Shape);

    internal sealed record PayNow;

    internal sealed record Pay(long Cents, Shape Shape) : IRequest<long>;

    internal sealed record Clear(long Cents) : IRequest<bool>;

    internal sealed record Book(long Cents);

    internal sealed record Move(long Cents);

    internal sealed class TillState
    {
        public long Cents { get; set; }
    }

    internal sealed class Till : Entity<TillState>
    {
        public void Handle(Book book) => State.Cents += book.Cents;
    }

    internal sealed class PayrollState : ProcessState
    {
        public Shape Shape { get; set; }

        public long Reported { get; set; }

        public long Told { get; set; }
    }

    internal sealed class Payroll : Process<PayrollState>
    {
        private IEnumerable<Pay> Payments => Enumerable.Range(1, 3).Select(cents => new Pay(cents, State.Shape));

        public void Handle(Plan plan)
        {
            State.Shape = plan.Shape;
            MoveTo(AwaitPayday);
        }

        public void Handle(PayNow _) => MoveTo(PayAll);

        public void Handle(Book book) => State.Told += book.Cents;

        private Step AwaitPayday() => After(TimeSpan.FromMilliseconds(1), then: PayAll);

        private Step PayAll() => State.Shape == Shape.GivenId
            ? Run<Payout>("named", new Pay(Paid, State.Shape), then: PaidOne)
            : RunAll<Payout>(Payments, then: PaidAll, atOnce: State.Shape == Shape.OneAtOnce ? 1 : 3);

        private Step PaidOne(Answer<Pay, long> payout) => Finish(payout.Reply);

        private Step PaidAll(Answers<Pay, long> payouts) => Finish(payouts.Sum(each => each.Reply));

        private Step Finish(long reported)
        {
            State.Reported = reported;
            if (State.Shape == Shape.ParentDeletesItself)
            {
                Delete();
            }

            return End();
        }
    }

    internal sealed class PayoutState : ProcessState
    {
        public Shape Shape { get; set; }

        public long Cents { get; set; }

        public long Fee { get; set; }
    }

    internal sealed class Payout : Process<PayoutState>
    {
        public void Handle(Book fee) => State.Fee = fee.Cents;

        public void Handle(PayNow _) => MoveTo(Credit);

        public void Handle(Move move)
        {
            Send<Till>("a", new Book(-move.Cents));
            Send<Till>("b", new Book(move.Cents));
        }

        private Step Start(Pay pay)
        {
            (State.Cents, State.Shape) = (pay.Cents, pay.Shape);
            if (pay.Shape == Shape.Grandchildren)
            {
                return Run<Payout>(pay with { Shape = Shape.Plain }, then: HandOn);
            }

            if (pay.Shape != Shape.PaysInHandler)
            {
                Send<Till>("a", new Book(-pay.Cents));
            }

            return pay.Shape is Shape.AwaitsClient or Shape.AwaitsClientAndGoes or Shape.OneAtOnce
                ? After(TimeSpan.FromDays(1), then: Credit)
                : Call("bank", new Clear(pay.Cents), then: Cleared);
        }

        private Step HandOn(Answer<Pay, long> payout) => EndWith(payout.Reply);

        private Step Cleared(Answer<Clear, bool> _) => Credit();

        private Step Credit()
        {
            long cents = State.Cents;
            if (State.Shape == Shape.PaysInHandler)
            {
                Send<Payout>(Id, new Move(cents));
                return EndWith(cents);
            }

            Send<Till>("b", new Book(cents));
            if (State.Shape == Shape.TellsParent)
            {
                Send<Payroll>("may", new Book(cents));
            }
            else if (State is { Shape: Shape.ChildDeletesItself or Shape.AwaitsClientAndGoes } or { Shape: Shape.OneAtOnce, Cents: 2 })
            {
                Delete();
            }

            return EndWith(cents);
        }
    }
}
