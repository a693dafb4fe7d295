using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>Money moves between purses while an operator puts them back, and their sum stays the same.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ImportBooksTests
{
    private const long Opening = 100;
    private const long Amount = 7;

    private static readonly string[] Ids = ["a", "b", "relay", "idle"];

    public enum Way
    {
        Message,
        Question,
    }

    [Theory]
    [InlineData(Host.Standalone, Way.Message)]
    [InlineData(Host.Akka, Way.Question)]
    public async Task A_receiver_in_a_later_import_gets_the_repeat_that_it_has_ignored(Host host, Way way)
    {
        await using HostCluster cluster = await StartAsync(host);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, new Pay("b", way));

        await ImportAsync(cluster, lines["a"]);
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
        await ImportAsync(cluster, lines["b"]);

        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
        Assert.Equal(way == Way.Question ? 1 : 0, (await ReadAsync(cluster, "a")).Answers);
    }

    [Fact]
    public async Task A_refused_line_gets_its_repeats_once_it_is_corrected()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, new Pay("b", Way.Message));

        CliResult partial = await TryImportAsync(cluster, lines["a"], lines["b"].Replace("\"cents\"", "\"pence\"", StringComparison.Ordinal));
        Assert.Equal(1, partial.ExitCode);
        await SettleAsync(cluster);
        await ImportAsync(cluster, lines["b"]);

        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_relay_whose_state_is_the_same_passes_the_repeat_on()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, new Pay("relay", Way.Message));

        CliResult import = await ImportAsync(cluster, [.. lines.Values]);

        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
        Assert.Contains("3 changed, 1 unchanged", import.Output);
    }

    [Theory]
    [InlineData(Way.Message, true)]
    [InlineData(Way.Message, false)]
    [InlineData(Way.Question, true)]
    public async Task A_clients_transfer_from_an_entity_that_is_yet_to_be_put_back_is_undone_on_both_sides(Way way, bool hasReceiverChanged)
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, hasReceiverChanged ? new Pay("b", Way.Message) : null);
        using Process import = await BeginImportAsync(cluster, lines, "b");

        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("b", way));
        await EndAsync(import, lines["a"]);

        long paid = hasReceiverChanged ? Amount : 0;
        Assert.Equal((Opening - paid, Opening + paid), await SettleAsync(cluster));
        Assert.Equal(0, (await ReadAsync(cluster, "a")).Answers);
    }

    [Theory]
    [InlineData(Amount)]
    [InlineData(0)]
    public async Task An_entity_gets_no_answer_to_a_question_that_its_line_has_not_asked(long debit)
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, payment: null);
        await cluster.SucceedsAsync("entities", "pause", "purse", "a");
        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("outsider", Way.Question, debit));

        await ImportAsync(cluster, lines["a"], lines["b"]);
        await cluster.SucceedsAsync("entities", "resume", "purse", "a");

        await SettleAsync(cluster);
        Assert.Equal((0, Amount), ((await ReadAsync(cluster, "a")).Answers, (await ReadAsync(cluster, "outsider")).Cents));
    }

    [Fact]
    public async Task An_entity_that_equals_its_line_is_put_back_if_it_awaits_an_answer()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        await BackUpAndPayAsync(cluster, payment: null);
        string backup = Path.Combine(cluster.Folder, "asking.backup");
        await cluster.SucceedsAsync("entities", "pause", "purse", "a");
        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("b", Way.Question));
        await cluster.SucceedsAsync("backup", backup);

        CliResult import = await ImportAsync(cluster, await cluster.SucceedsAsync("entities", "export", "purse", "--backup", backup));
        await cluster.SucceedsAsync("entities", "resume", "purse", "a");

        Assert.Contains("1 changed, 3 unchanged", import.Output);
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
        Assert.Equal(1, (await ReadAsync(cluster, "a")).Answers);
    }

    [Fact]
    public async Task A_transfer_from_outside_the_file_arrives_once_the_import_has_ended()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, payment: null);
        using Process import = await BeginImportAsync(cluster, lines, "b");

        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("b", Way.Message));
        await EndAsync(import);

        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_transaction_waits_for_the_end_of_the_import()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, payment: null);
        using Process import = await BeginImportAsync(cluster, lines, "b");

        RequestException early = await Assert.ThrowsAnyAsync<RequestException>(() => TransactAsync(TimeSpan.FromSeconds(2)));
        await EndAsync(import, lines["a"]);
        await TransactAsync(CommandLine.Patience);

        Assert.False(early.MayHaveTakenEffect);
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));

        Task TransactAsync(TimeSpan timeout) => cluster.EntitiesOf(1).WithTimeout(timeout).TransactAsync(async transaction =>
        {
            await transaction.Get("purse", "a").AskAsync(new Book(-Amount));
            await transaction.Get("purse", "b").AskAsync(new Book(Amount));
        });
    }

    [Fact]
    public async Task A_pause_of_all_queues_keeps_the_hold()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, payment: null);
        using Process import = await BeginImportAsync(cluster, lines, "b");

        await cluster.SucceedsAsync("outbox", "pause", "--all");
        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("b", Way.Message));
        await EndAsync(import, lines["a"]);
        await cluster.SucceedsAsync("outbox", "resume", "--all");

        Assert.Equal((Opening, Opening), await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_run_puts_nothing_back_once_a_second_one_has_ended_its_pause()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        Dictionary<string, string> lines = await BackUpAndPayAsync(cluster, payment: null);
        using Process import = await BeginImportAsync(cluster, lines, "b");
        await ImportAsync(cluster, lines["b"], lines["idle"], lines["a"]);
        await cluster.EntitiesOf(1).Get("purse", "a").AskAsync(new Pay("b", Way.Message));
        await SettleAsync(cluster);

        await EndAsync(import, lines["a"], exitCode: 1);

        Assert.Contains("has ended the import's pause", await import.StandardError.ReadToEndAsync());
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster));
    }

    private static async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Purse>("purse"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    private static Task<PurseState> ReadAsync(HostCluster cluster, string id) => cluster.EntitiesOf(1).Get("purse", id).AskAsync(new Look());

    /// <summary>Returns the balances of a and b, once no timer or message is pending and none was given up.</summary>
    private static async Task<(long A, long B)> SettleAsync(HostCluster cluster)
    {
        await HostCluster.UntilAsync(async () => !(await ReadAsync(cluster, "a")).IsDue
            && JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
                .All(queue => (long)queue!["pending"]! + (long)queue["dead"]! == 0));
        return ((await ReadAsync(cluster, "a")).Cents, (await ReadAsync(cluster, "b")).Cents);
    }

    /// <summary>Returns the lines of a backup from before the timer of a made its payment.</summary>
    private static async Task<Dictionary<string, string>> BackUpAndPayAsync(HostCluster cluster, Pay? payment)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        foreach (string id in Ids)
        {
            await cluster.EntitiesOf(1).Get("purse", id).AskAsync(new Open(id == "a" ? payment : null));
        }

        await cluster.SucceedsAsync("backup", backup);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await SettleAsync(cluster);
        string export = await cluster.SucceedsAsync("entities", "export", "purse", "--backup", backup);
        return export.Split('\n', StringSplitOptions.RemoveEmptyEntries).ToDictionary(line => (string)JsonNode.Parse(line)!["id"]!);
    }

    /// <summary>Returns once the entity's line is applied. The import then waits for further lines.</summary>
    private static async Task<Process> BeginImportAsync(HostCluster cluster, Dictionary<string, string> lines, string id)
    {
        string before = await VersionAsync();
        Process import = CommandLine.Start("entities", "import", "-", "--force", "--timeout", "60", "--nodes", $"{cluster.AddressOf(1)}");
        await import.StandardInput.WriteLineAsync($"{lines[id]}\n{lines["idle"]}");
        await import.StandardInput.FlushAsync();
        await HostCluster.UntilAsync(async () => await VersionAsync() != before);
        return import;

        async Task<string> VersionAsync() =>
            (string)JsonNode.Parse(await cluster.SucceedsAsync("entities", "get", "purse", id, "--json"))!["version"]!;
    }

    private static async Task EndAsync(Process import, string lastLine = "", int exitCode = 0)
    {
        await import.StandardInput.WriteLineAsync(lastLine);
        import.StandardInput.Close();
        await import.WaitForExitAsync().WaitAsync(CommandLine.Patience);
        Assert.Equal(exitCode, import.ExitCode);
    }

    private static async Task<CliResult> TryImportAsync(HostCluster cluster, params string[] lines)
    {
        string file = Path.Combine(cluster.Folder, "purses.jsonl");
        await File.WriteAllLinesAsync(file, lines);
        return await cluster.RunAsync("entities", "import", file, "--force");
    }

    private static async Task<CliResult> ImportAsync(HostCluster cluster, params string[] lines)
    {
        CliResult import = await TryImportAsync(cluster, lines);
        Assert.True(import.ExitCode == 0, import.ToString());
        return import;
    }

    internal sealed record Open(Pay? Payment);

    internal sealed record Pay(string To, Way Way, long Debit = Amount);

    internal sealed record Due(Pay Payment);

    internal sealed record Book(long Cents) : IRequest<bool>;

    internal sealed record Look : IRequest<PurseState>;

    internal sealed class PurseState
    {
        public long Cents { get; set; }

        public bool IsDue { get; set; }

        public int Answers { get; set; }
    }

    internal sealed class Purse : Entity<PurseState>
    {
        public void Handle(Open open)
        {
            State.Cents = Opening;
            State.IsDue = open.Payment is not null;
            if (open.Payment is { } payment)
            {
                SetTimer("pay", TimeSpan.Zero, new Due(payment));
            }
        }

        public void Handle(Due due)
        {
            State.IsDue = false;
            Handle(due.Payment);
        }

        public void Handle(Pay pay)
        {
            State.Cents -= pay.Debit;
            if (pay.Way == Way.Message)
            {
                Send<Purse>(pay.To, new Book(Amount));
            }
            else
            {
                this.Ask<Purse>(pay.To, new Book(Amount), TimeSpan.FromHours(1));
            }
        }

        public bool Handle(Book book)
        {
            if (Id == "relay")
            {
                Send<Purse>("b", book);
            }
            else
            {
                State.Cents += book.Cents;
            }

            return true;
        }

        public void Handle(Answer<Book, bool> _) => State.Answers++;

        public PurseState Handle(Look _) => State;
    }
}
