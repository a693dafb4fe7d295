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
        async Task<int> CountFailuresAsync() => (await cluster.EntitiesOf(1).ReadFailuresAsync("order")).Items.Count;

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

    internal class Order : Process<BillState>
    {
        public static readonly TimeSpan Day = TimeSpan.FromDays(1);

        public void Handle(IssueBill issue)
        {
            State.Card = issue.Card;
            MoveTo(Check);
        }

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
            _ => When(IsCancelled, then: Cancelled).Or(After(Day, then: Withdrawn)),
        };

        private bool HasNoCard() => IsCancelled();

        private Step Approved(Answer<Collect, string> _) => End();

        private Step Withdrawn() => End();
    }
}
