using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>Several waits end during a rollback, under a build that lacks what follows the first of them.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FirstWaitTests
{
    [Theory]
    [InlineData("step", "Withdrawn")]
    [InlineData("condition", "Cancelled")]
    [InlineData("answer", "Approved")]
    public async Task The_wait_that_ended_first_counts(string missing, string end)
    {
        bool isNextBuild = true;
        var answer = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects { max-backoff = 1 s, timeout = 5 m }")
        {
            Machines = (node, machines) => _ = isNextBuild ? machines.AddEntity<NextOrder>("order") : machines.AddEntity<Order>("order"),
            Effects = (_, effects) => effects.AddService<Collect, string>("cards", (_, _, cancellation) => answer.Task.WaitAsync(cancellation)),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await AskAsync(new IssueBill(missing));
        await DeployAsync(isNext: false);

        if (missing == "answer")
        {
            answer.SetResult("receipt");
            await HostCluster.UntilAsync(async () => await CountFailuresAsync() == 1);
            await AskAsync(new VoidBill());
        }
        else
        {
            await AskAsync(new VoidBill());
            answer.SetResult("receipt");
            await HostCluster.UntilAsync(
                async () => await CountFailuresAsync() == 2 || await Orders().GetAsync("a") is { HasEnded: true } or { Late.Count: 1 });
        }

        await DeployAsync(isNext: true);
        Assert.Equal(end, (await Orders().WaitForEndAsync("a").WaitAsync(Eventually.Patience)).Step);

        EntityStates<BillState> Orders() => cluster.EntitiesOf(1).States<BillState>();
        Task AskAsync(object request) => cluster.EntitiesOf(1).Get("order", "a").AskAsync(request);

        // The attempt that the kill has ended is listed too, before there is any answer.
        async Task<int> CountFailuresAsync() => (await cluster.EntitiesOf(1).ReadFailuresAsync("order")).Items
            .Count(each => each.Reason.Contains("This build has no", StringComparison.Ordinal));

        async Task DeployAsync(bool isNext)
        {
            await cluster.KillAsync(1);
            isNextBuild = isNext;
            await cluster.StartAsync(1);
        }
    }

    [Fact]
    public async Task A_delay_whose_step_is_missing_is_not_overtaken_by_a_condition()
    {
        var order = new EntityTester<Order, BillState>();
        var next = new EntityTester<NextOrder, BillState>();
        await order.AskAsync(new IssueBill("delay"));
        await next.AskAsync(new IssueBill("delay"));
        order.Json = next.Json;

        await Assert.ThrowsAsync<EntityException>(() => order.AdvanceAsync(Order.Day));
        await order.AskAsync(new VoidBill());
        next.Json = order.Json;
        await next.AdvanceAsync(Order.Day);

        Assert.Equal("Withdrawn", next.State!.Step);
    }

    [Fact]
    public async Task A_handler_that_changes_nothing_leaves_no_doubt_about_a_missing_condition()
    {
        var next = new EntityTester<NextOrder, BillState>();
        await next.AskAsync(new IssueBill("unknown"));
        var order = new EntityTester<Order, BillState> { Json = next.Json };

        await order.AskAsync(new Discount(0));
        Assert.Empty(order.Timers);
        await order.AskAsync(new Discount(1));
        Assert.Single(order.Timers);
    }

    [Theory]
    [BothHosts]
    public async Task An_answer_that_arrives_during_a_pause_counts_under_a_build_that_lacks_its_type(Host host)
    {
        bool isNextBuild = true;
        var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answer = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "effects { max-backoff = 1 s, timeout = 5 m }")
        {
            Machines = (node, machines) => _ = isNextBuild ? machines.AddEntity<NextOrder>("order") : machines.AddEntity<Order>("order"),
            Effects = (_, effects) => effects.AddService<NextNumber, int>("numbers", (_, _, cancellation) =>
            {
                called.TrySetResult();
                return answer.Task.WaitAsync(cancellation);
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        await cluster.EntitiesOf(1).Get("order", "a").AskAsync(new IssueBill("type"));
        await called.Task.WaitAsync(Eventually.Patience);
        await cluster.SucceedsAsync("entities", "pause", "order", "a");
        answer.SetResult(7);
        await HostCluster.UntilAsync(
            async () => !(await cluster.SucceedsAsync("entities", "show", "order", "a")).Contains("numbers", StringComparison.Ordinal));

        await cluster.KillAsync(1);
        isNextBuild = false;
        await cluster.StartAsync(1);
        await cluster.EntitiesOf(1).Get("order", "a").AskAsync(new VoidBill());
        await cluster.SucceedsAsync("entities", "resume", "order", "a");
        await HostCluster.UntilAsync(async () => (await cluster.EntitiesOf(1).ReadFailuresAsync("order")).Items is [{ Attempts: 0 }]);
        await cluster.KillAsync(1);
        isNextBuild = true;
        await cluster.StartAsync(1);

        Assert.Equal("Numbered", (await cluster.EntitiesOf(1).States<BillState>().WaitForEndAsync("a").WaitAsync(Eventually.Patience)).Step);
    }

    internal class Order : Process<BillState>
    {
        public static readonly TimeSpan Day = TimeSpan.FromDays(1);

        public void Handle(IssueBill issue)
        {
            State.Card = issue.Card;
            MoveTo(Check);
        }

        public void Handle(Discount discount) => State.Discounts += discount.Cents;

        public void Handle(VoidBill _) => State.Card = "";

        public void Handle(Answer<Collect, string> late) => State.Late.Add(late.Reply ?? "failed");

        protected virtual Step Check() => After(Day, then: Cancelled);

        protected bool IsCancelled() => State.Card == "";

        protected Step Shipped(Answer<Collect, string> _) => End();

        protected Step Cancelled() => End();
    }

    internal sealed class NextOrder : Order
    {
        private static readonly Collect Charge = new("card", Attempt: 1);

        protected override Step Check() => State.Card switch
        {
            "step" => When(IsCancelled, then: Withdrawn).Or(Call("cards", Charge, then: Shipped)),
            "condition" => When(HasNoCard, then: Cancelled).Or(Call("cards", Charge, then: Shipped)),
            "answer" => When(IsCancelled, then: Cancelled).Or(Call("cards", Charge, then: Approved)),
            "type" => When(IsCancelled, then: Cancelled).Or(Call("numbers", new NextNumber(), then: Numbered)),
            "unknown" => When(HasNoCard, then: Withdrawn).Or(After(Day, then: Cancelled)),
            _ => When(IsCancelled, then: Cancelled).Or(After(Day, then: Withdrawn)),
        };

        private bool HasNoCard() => IsCancelled();

        private Step Approved(Answer<Collect, string> _) => End();

        private Step Numbered(Answer<NextNumber, int> _) => End();

        private Step Withdrawn() => End();
    }
}
