using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>Processes and jobs that are put back do their work again under its first ids.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RepeatedWorkTests
{
    private readonly ConcurrentQueue<(string Card, string Key)> _charges = [];

    [Theory]
    [BothHosts]
    public async Task A_delay_keeps_its_key_with_and_without_timers_and_a_copy_gets_its_own(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await cluster.EntitiesOf(1).Get<Rent>("whole").AskAsync(new IssueBill("whole"));
        await cluster.EntitiesOf(1).Get<Rent>("filtered").AskAsync(new IssueBill("filtered"));
        await cluster.EntitiesOf(1).TransactAsync(transaction => transaction.Get<Rent>("bare").AskAsync(new IssueBill("bare")));
        JsonObject bare = JsonNode.Parse(await cluster.SucceedsAsync("entities", "get", "rent", "bare", "--json"))!.AsObject();
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "rent");
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await UntilPaidAsync(cluster, "rent", "whole", "filtered", "bare");

        lines["filtered"].Remove("timers");
        JsonObject copy = bare.DeepClone().AsObject();
        copy["id"] = "copy";
        copy["state"]!["card"] = "copy";
        await ImportAsync(cluster, lines["whole"], lines["filtered"], bare, copy);
        await UntilPaidAsync(cluster, "rent", "whole", "filtered", "bare", "copy");

        Assert.Equal((4, 4), (_charges.Distinct().Count(), _charges.DistinctBy(each => each.Key, StringComparer.Ordinal).Count()));
    }

    [Theory]
    [BothHosts]
    public async Task A_process_that_waited_for_an_answer_gets_it_again_and_its_bare_state_is_refused(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        EntityStates<BillState> bills = cluster.EntitiesOf(1).States<BillState>("bill");
        await cluster.SucceedsAsync("outbox", "pause", "cards");
        await cluster.EntitiesOf(1).Get<Bill>("calling").AskAsync(new IssueBill("calling"));
        await bills.WaitUntilAsync("calling", bill => bill.Step == "Charge").WaitAsync(CommandLine.Patience);
        await cluster.EntitiesOf(1).Get<Bill>("asking").AskAsync(new Discount(1));
        await cluster.SucceedsAsync("entities", "pause", "bill", "asking");
        await cluster.EntitiesOf(1).Get<Bill>("asking").AskAsync(new IssueBill("asking"));
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "bill");
        await cluster.SucceedsAsync("entities", "resume", "bill", "asking");
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await UntilPaidAsync(cluster, "bill", "calling", "asking");

        string errors = (await cluster.RunAsync("entities", "put", "bill", "calling", lines["calling"]["state"]!.ToJsonString(), "--force")).Errors;
        Assert.Contains("waits for an answer", errors, StringComparison.Ordinal);
        await ImportAsync(cluster, [.. lines.Values]);
        await UntilPaidAsync(cluster, "bill", "calling", "asking");

        Assert.Equal((2, 2), (_charges.Distinct().Count(), (await bills.GetAsync("asking"))!.Number));
    }

    [Theory]
    [BothHosts]
    public async Task A_charge_that_an_undone_step_has_made_under_another_key_waits_for_an_operator(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await cluster.EntitiesOf(1).Get<Rent>("a").AskAsync(new IssueBill("card"));
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "rent");
        await cluster.EntitiesOf(1).Get<Rent>("a").AskAsync(new NewCard("card"));
        await UntilPaidAsync(cluster, "rent", "a");

        await ImportAsync(cluster, lines["a"]);
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await HostCluster.UntilAsync(async () =>
            (await cluster.SucceedsAsync("outbox", "--dead")).Contains("that a put-back has undone", StringComparison.Ordinal));

        Assert.Single(_charges.Distinct());
        await cluster.SucceedsAsync("outbox", "requeue", "--reason", "Held:", "--force");
        await UntilPaidAsync(cluster, "rent", "a");
        Assert.Equal(2, _charges.Distinct().Count());
    }

    [Theory]
    [BothHosts]
    public async Task A_child_that_is_forced_in_the_place_of_an_undone_one_does_its_own_work(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await cluster.EntitiesOf(1).Get<Lease>("a").AskAsync(new IssueBill("card"));
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "lease");
        await cluster.EntitiesOf(1).Get<Lease>("a").AskAsync(new Discount(1));
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await UntilPaidAsync(cluster, "lease", "a");

        // Without the free month, the second rate is started where the first one was.
        await ImportAsync(cluster, lines["a"]);
        for (int rate = 0; rate < 2; rate++)
        {
            await HostCluster.UntilAsync(async () =>
                (await cluster.SucceedsAsync("outbox", "--dead")).Contains("Held:", StringComparison.Ordinal));
            Assert.Equal(2 + rate, _charges.Distinct().Count());
            await cluster.SucceedsAsync("outbox", "requeue", "--reason", "Held:", "--force");
        }

        await UntilPaidAsync(cluster, "lease", "a");
        Assert.Equal(["rate 0", "rate 1", "rate 0", "rate 1"], _charges.Distinct().Select(charge => charge.Card));
    }

    [Fact]
    public async Task A_job_repeats_its_messages_when_its_batches_have_shifted_and_a_new_start_does_not()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1);
        await Task.WhenAll("bcd".Select(id => entities.Get<Bill>($"{id}").AskAsync(new NewCard("card"))));
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await entities.Get<Rebate>("relay").AskAsync(new RelayRebate(Discount: null));
        await entities.Get<Rebate>("run").AskAsync(new Discount(1));
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "rebate");
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await ExpectDiscountsAsync(1, 1, 1);

        await entities.Get<Bill>("a").AskAsync(new NewCard("card"));
        await ImportAsync(cluster, lines["run"], lines["relay"]);
        await ExpectDiscountsAsync(1, 1, 1, 1);

        await entities.Get<Rebate>("run").AskAsync(new StartJob<Discount>(new Discount(1)));
        await ExpectDiscountsAsync(2, 2, 2, 2);

        async Task ExpectDiscountsAsync(params int[] expected)
        {
            await HostCluster.UntilAsync(async () => await entities.States<JobState>("rebate").GetAsync("run") is { Status: JobStatus.Done });
            await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core =>
            {
                core.Loops?.Pause();
                return core.Replicas.Actors.All(replica => replica.Engine.State.Queues.AreEmpty);
            }));
            Assert.Equal(expected, (await entities.States<BillState>("bill").ListAsync()).Items.Values.Select(bill => bill.Discounts));
            await cluster.SucceedsAsync("entities", "delete", "rebate", "run", "--force");
        }
    }

    private static async Task UntilPaidAsync(HostCluster cluster, string type, params string[] ids)
    {
        foreach (string id in ids)
        {
            await HostCluster.UntilAsync(async () => await cluster.EntitiesOf(1).States<BillState>(type).GetAsync(id) is { Step: "Paid" });
        }
    }

    private static async Task<Dictionary<string, JsonObject>> ExportAsync(HostCluster cluster, string type)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("backup", backup);
        return (await cluster.SucceedsAsync("entities", "export", type, "--backup", backup)).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!.AsObject())
            .ToDictionary(line => $"{line["id"]}", StringComparer.Ordinal);
    }

    private static async Task ImportAsync(HostCluster cluster, params JsonObject[] lines)
    {
        string file = Path.Combine(cluster.Folder, "lines.jsonl");
        await File.WriteAllLinesAsync(file, lines.Select(line => line.ToJsonString()));
        Assert.Contains($"{lines.Length} changed", await cluster.SucceedsAsync("entities", "import", file, "--force"), StringComparison.Ordinal);
    }

    private async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "effects.max-backoff = 1 s")
        {
            Machines = (_, machines) => machines
                .AddEntity<Bill>("bill").AddEntity<BillNumbers>("numbers").AddEntity<Rent>("rent").AddEntity<Rebate>("rebate")
                .AddEntity<Lease>("lease").AddEntity<LeaseRate>("rate"),
            Effects = (_, effects) => effects.AddService<Collect, string>("cards", (collect, key, _) =>
            {
                _charges.Enqueue((collect.Card, key));
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed class Rent : Process<BillState>
    {
        public void Handle(IssueBill issue)
        {
            State.Card = issue.Card;
            MoveTo(WaitUntilDue);
        }

        public void Handle(NewCard _) => MoveTo(Charge);

        private Step WaitUntilDue() => After(TimeSpan.Zero, then: Charge);

        private Step Charge() => Call("cards", new Collect(State.Card, Attempt: 1), then: Paid);

        private Step Paid(Answer<Collect, string> _) => End();
    }

    internal sealed class Lease : Process<BillState>
    {
        public void Handle(IssueBill _) => MoveTo(WaitUntilDue);

        public void Handle(Discount _) => State.Discounts++;

        private Step WaitUntilDue() => After(TimeSpan.Zero, then: Begin);

        private Step Begin() => State.Discounts > 0 ? RunAll<LeaseRate>(Array.Empty<Collect>(), then: Count) : Charge();

        private Step Charge() => RunAll<LeaseRate>([new Collect($"rate {State.Number}", Attempt: 1)], then: Count);

        private Step Count(Answers<Collect, string> answers)
        {
            State.Number += answers.Count;
            return State.Number < 2 ? Charge() : GoTo(Paid);
        }

        private Step Paid() => End();
    }

    internal sealed class LeaseRate : Process<BillState>
    {
        private Step Start(Collect collect) => Call("cards", collect, then: Paid);

        private Step Paid(Answer<Collect, string> answer) => EndWith(answer.Reply);
    }

    /// <summary>A timer starts it, which a test can hold back and put back.</summary>
    internal sealed class Rebate : BulkJob<BillState, Discount>
    {
        public void Handle(Discount discount) => SetTimer("start", TimeSpan.Zero, new BeginRebate(discount));

        // A job must not exist before its start, and only another entity's message can create it again.
        public void Handle(BeginRebate begin)
        {
            Delete();
            Send<Rebate>("relay", new RelayRebate(begin.Discount));
        }

        public void Handle(RelayRebate relay)
        {
            State.Examined++;
            if (relay.Discount is { } discount)
            {
                Send<Rebate>("run", new StartJob<Discount>(discount, PerSecond: 2));
            }
        }

        protected override EntityQuery<BillState> Receivers(EntityClient entities, Discount message) =>
            entities.States<BillState>("bill").Where(bill => bill.Card == "card");
    }

    internal sealed record BeginRebate(Discount Discount);

    /// <param name="Discount">Null only creates the relay, so that a backup has it.</param>
    internal sealed record RelayRebate(Discount? Discount);
}
