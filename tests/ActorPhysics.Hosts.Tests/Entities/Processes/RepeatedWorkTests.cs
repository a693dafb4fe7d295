using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>Processes and jobs that are put back do their work again under its first ids.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RepeatedWorkTests
{
    private readonly ConcurrentQueue<(string Card, string Key)> _charges = [];

    [Fact]
    public async Task A_delay_keeps_its_key_with_and_without_timers_and_a_bare_state_starts_only_a_new_process()
    {
        await using HostCluster cluster = await StartAsync();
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
        copy["state"]!["card"] = "copy";
        await PutBackAsync(cluster, lines["whole"], lines["filtered"]);
        await cluster.SucceedsAsync("entities", "put", "rent", "copy", copy["state"]!.ToJsonString());
        CliResult edit =
            await cluster.RunAsync("entities", "put", "rent", "bare", bare["state"]!.ToJsonString(), "--force");
        Assert.Contains("It is not in this wait", edit.Errors, StringComparison.Ordinal);
        await UntilPaidAsync(cluster, "rent", "whole", "filtered", "bare", "copy");

        Assert.Equal((4, 4), (_charges.Distinct().Count(), _charges.DistinctBy(each => each.Key, StringComparer.Ordinal).Count()));
    }

    [Fact]
    public async Task A_job_repeats_its_messages_when_its_batches_have_shifted_and_a_new_start_does_not()
    {
        await using HostCluster cluster = await StartAsync();
        EntityClient entities = cluster.EntitiesOf(1);
        await Task.WhenAll("bcd".Select(id => entities.Get<Bill>($"{id}").AskAsync(new NewCard("card"))));
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await entities.Get<Rebate>("relay").AskAsync(new RelayRebate(Discount: null));
        await entities.Get<Rebate>("run").AskAsync(new Discount(1));
        Dictionary<string, JsonObject> lines = await ExportAsync(cluster, "rebate");
        await cluster.SucceedsAsync("outbox", "resume", "--all");
        await ExpectDiscountsAsync(1, 1, 1);

        await entities.Get<Bill>("a").AskAsync(new NewCard("card"));
        await PutBackAsync(cluster, lines["run"], lines["relay"]);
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

    private static async Task PutBackAsync(HostCluster cluster, params JsonObject[] lines)
    {
        string file = Path.Combine(cluster.Folder, "lines.jsonl");
        await File.WriteAllLinesAsync(file, lines.Select(line => line.ToJsonString()));
        await cluster.SucceedsAsync("entities", "import", file, "--force");
        await cluster.SucceedsAsync("waiting", "release", "--all");
    }

    private async Task<HostCluster> StartAsync()
    {
        HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "effects.max-backoff = 1 s")
        {
            Machines = (_, machines) => machines
                .AddEntity<Bill>("bill").AddEntity<BillNumbers>("numbers").AddEntity<Rent>("rent")
                .AddEntity<Rebate>("rebate"),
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

        private Step WaitUntilDue() => After(TimeSpan.Zero, then: Charge);

        private Step Charge() => Call("cards", new Collect(State.Card, Attempt: 1), then: Paid);

        private Step Paid(Answer<Collect, string> _) => End();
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
