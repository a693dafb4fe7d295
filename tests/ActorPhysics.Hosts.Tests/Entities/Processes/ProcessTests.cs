using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ProcessTests
{
    private volatile bool _isNextBuild;
    private volatile bool _isProviderDown;

    [Theory]
    [BothHosts]
    public async Task A_rollback_stops_only_the_processes_in_a_new_step_and_gives_none_up(Host host)
    {
        _isNextBuild = true;
        await using HostCluster cluster = await StartAsync(host, "effects { max-backoff = 1 s, timeout = 5 m }");
        await AskAsync(cluster, "new", new IssueBill("bad"));
        await BillsOf(cluster).WaitUntilAsync("new", bill => bill.Step == "Dun").WaitAsync(CommandLine.Patience);

        await DeployAsync(isNext: false);
        await AskAsync(cluster, "new", new NewCard("good"));
        await AskAsync(cluster, "old", new IssueBill("good"));
        Assert.Equal("Paid", await EndOfAsync(cluster, "old"));
        FailingWork waiting = await FailureAsync(cluster);
        Assert.Equal(("new", false, 0), (waiting.Id, waiting.IsGivenUp, waiting.Attempts));
        Assert.Contains("This build has no condition IsGoodCard", waiting.Reason, StringComparison.Ordinal);

        await DeployAsync(isNext: true);
        Assert.Equal("Paid", await EndOfAsync(cluster, "new"));
        Assert.Equal(
            ["TakeNumber", "Charge", "Dun", "Charge", "Paid"],
            await cluster.EntitiesOf(1).Events<StepEntered>("bill").HistoryAsync("new").Select(each => each.Value!.Step).ToListAsync());
        Assert.Empty(await cluster.EntitiesOf(1).Events<Discount>("bill").HistoryAsync("new").ToListAsync());
        Assert.Matches(@"ActorPhysics.Hosts.Tests \S+ \([0-9a-f]{8}\) runs on n1", await cluster.SucceedsAsync("status"));

        async Task DeployAsync(bool isNext)
        {
            await cluster.KillAsync(1);
            _isNextBuild = isNext;
            await cluster.StartAsync(1);
        }
    }

    [Theory]
    [BothHosts]
    public async Task An_operator_sees_a_failing_process_retries_it_and_pauses_another(Host host)
    {
        _isProviderDown = true;
        await using HostCluster cluster = await StartAsync(host, "effects { min-backoff = 1 h, max-backoff = 1 h, timeout = 5 m }");
        await AskAsync(cluster, "held", new NewCard("good"));
        await cluster.SucceedsAsync("entities", "pause", "bill", "held");
        await AskAsync(cluster, "held", new IssueBill("good"));
        await AskAsync(cluster, "stuck", new IssueBill("good"));
        await FailureAsync(cluster);

        Assert.Matches(
            @"steps:\s+Charge  1\s+TakeNumber  1\s+overdue:\s+stuck  Charge since .*\s+failing:\s+bill/stuck .*no line.*\s+paused:\s+held",
            await cluster.SucceedsAsync("entities", "status", "bill"));
        JsonNode inStep = JsonNode.Parse(await cluster.SucceedsAsync("entities", "status", "bill", "--step", "TakeNumber", "--json"))!;
        Assert.Equal("held", (string?)Assert.Single(inStep["processes"]!.AsArray())!["id"]);
        JsonNode shown = JsonNode.Parse(await cluster.SucceedsAsync("entities", "show", "bill", "stuck", "--json"))!;
        Assert.Equal(("Charge", "cards"), ((string?)shown["events"]![0]!["data"]!["step"], (string?)shown["failing"]![0]!["to"]));
        Assert.Equal(1, (await cluster.RunAsync("entities", "pause", "bill", "typo")).ExitCode);

        _isProviderDown = false;
        await cluster.SucceedsAsync("entities", "retry", "bill", "stuck");
        Assert.Equal("Paid", await EndOfAsync(cluster, "stuck"));
        Assert.Contains("paused: yes", await cluster.SucceedsAsync("entities", "show", "bill", "held"), StringComparison.Ordinal);
        Assert.Equal("TakeNumber", (await BillsOf(cluster).GetAsync("held"))!.Step);
        await cluster.SucceedsAsync("entities", "resume", "bill", "held");
        Assert.Equal("Paid", await EndOfAsync(cluster, "held"));
    }

    [Theory]
    [BothHosts]
    public async Task A_job_reaches_each_selected_entity_once_through_a_crash_and_a_split(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => AskAsync(cluster, $"b{i}", new NewCard(i % 2 == 0 ? "even" : "odd"))));

        await StartJobAsync(cents: 1);
        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        await new ControlClient(await cluster.ConnectAsync()).SplitIntoAsync("entities", 5);
        await UntilDoneAsync(cents: 1, sent: 60, total: 60);
        await StartJobAsync(cents: 10);
        await StartJobAsync(cents: 100);
        await UntilDoneAsync(cents: 10, sent: 30, total: 3360);
        await UntilDoneAsync(cents: 100, sent: 30, total: 3360);

        Assert.All((await BillsOf(cluster).ListAsync()).Items.Values, bill => Assert.Equal(bill.Card == "even" ? 11 : 101, bill.Discounts));
        await Assert.ThrowsAsync<RefusedException>(() => StartJobAsync(cents: 1));

        Task StartJobAsync(int cents) => cluster.EntitiesOf(1).Get<DiscountRun>($"{cents}").AskAsync(new StartJob<Discount>(new(cents), 16));

        async Task UntilDoneAsync(int cents, int sent, int total)
        {
            Task<JobState> done = cluster.EntitiesOf(1).States<JobState>().WaitUntilAsync($"{cents}", job => job.Status == JobStatus.Done);
            Assert.Equal(sent, (await done.WaitAsync(CommandLine.Patience)).Sent);
            await HostCluster.UntilAsync(async () => (await BillsOf(cluster).ListAsync()).Items.Values.Sum(bill => bill.Discounts) >= total);
        }
    }

    [Theory]
    [BothHosts]
    public async Task Three_nodes_declare_one_schedule(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host)
        {
            Machines = (_, machines) => machines.AddEntity<Bill>("bill")
                .AddSchedule<Bill>("tick", "* * * * * *", "UTC", time => ($"{time.ToUnixTimeSeconds()}", new Discount(1)), catchUp: true),
        }.StartAsync();

        await HostCluster.UntilAsync(async () => (await BillsOf(cluster).ListAsync()).Items.Count >= 4);

        Assert.All((await BillsOf(cluster).ListAsync()).Items.Values, bill => Assert.Equal(1, bill.Discounts));
    }

    [Fact]
    public async Task A_process_goes_on_after_a_put_unless_its_step_was_edited()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await AskAsync(cluster, "a", new IssueBill("bad"));
        await BillsOf(cluster).WaitUntilAsync("a", bill => bill.Step == "Dun").WaitAsync(CommandLine.Patience);
        string stored = await cluster.SucceedsAsync("entities", "get", "bill", "a");

        Assert.Contains("Only a handler can move", (await PutAsync("a", "step", "Charge")).Errors, StringComparison.Ordinal);
        Assert.Contains("Only a handler can move", (await PutAsync("a", "_stepWaits", "")).Errors, StringComparison.Ordinal);
        Assert.Equal("", (await PutAsync("copy", "stepSince", "2020-01-01T00:00:00+00:00")).Errors);
        Assert.Equal("", (await PutAsync("a", "card", "good")).Errors);
        Assert.Equal(("Paid", "Voided"), (await EndOfAsync(cluster, "a"), await EndOfAsync(cluster, "copy")));

        Task<CliResult> PutAsync(string id, string member, string value)
        {
            JsonNode state = JsonNode.Parse(stored)!;
            state[member] = value;
            return cluster.RunAsync("entities", "put", "bill", id, state.ToJsonString(), "--force");
        }
    }

    private static EntityStates<BillState> BillsOf(HostCluster cluster) => cluster.EntitiesOf(1).States<BillState>();

    private static Task AskAsync(HostCluster cluster, string id, object request) => cluster.EntitiesOf(1).Get("bill", id).AskAsync(request);

    private static async Task<string?> EndOfAsync(HostCluster cluster, string id) =>
        (await BillsOf(cluster).WaitForEndAsync(id).WaitAsync(CommandLine.Patience)).Step;

    private static async Task<FailingWork> FailureAsync(HostCluster cluster)
    {
        IReadOnlyList<FailingWork> failures = [];
        await HostCluster.UntilAsync(async () => (failures = (await cluster.EntitiesOf(1).ReadFailuresAsync("bill")).Items).Count > 0);
        return Assert.Single(failures);
    }

    private async Task<HostCluster> StartAsync(Host host, string settings = "")
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, settings)
        {
            Machines = (_, machines) => (_isNextBuild ? machines.AddEntity<NextBill>("bill") : machines.AddEntity<Bill>("bill"))
                .AddEntity<BillNumbers>("numbers")
                .AddEntity<DiscountRun>("discount-run"),
            Effects = (_, effects) => effects.AddService<Collect, string>("cards", (collect, _, _) => collect.Card switch
            {
                _ when _isProviderDown => throw new IOException("no line"),
                "bad" => throw new RefusedException("declined"),
                _ => Task.FromResult("receipt"),
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }
}
