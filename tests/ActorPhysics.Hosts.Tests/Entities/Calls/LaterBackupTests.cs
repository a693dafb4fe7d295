using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.Calls.DeletedSenderTests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>A cluster is restored to a time before a payment, and then imports the lines of a backup from after it.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LaterBackupTests
{
    private const long Opening = 100;
    private const long Amount = 7;

    public enum Carrier
    {
        Message,
        Timer,
        Question,
        Relay,
    }

    [Theory]
    [InlineData(Host.Standalone, Carrier.Message)]
    [InlineData(Host.Akka, Carrier.Timer)]
    [InlineData(Host.Standalone, Carrier.Question)]
    public async Task A_state_that_has_had_the_payment_does_not_get_it_again(Host host, Carrier carrier)
    {
        await using HostCluster former = await StartAsync(host);
        (string before, string after) = await BackUpAroundAsync(former, carrier);
        await using HostCluster cluster = await RestoreAsync(host, before);

        await ImportAsync(cluster, after, "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");

        if (carrier == Carrier.Question)
        {
            await HostCluster.UntilAsync(async () => (await cluster.EntitiesOf(1).States<PayerState>().GetAsync("p"))!.Answers == 1);
            string? failure = (await cluster.EntitiesOf(1).States<PayerState>().GetAsync("p"))!.Failure;
            Assert.Contains("from a later backup", failure);
            Assert.DoesNotContain("requeue", failure);
        }

        Assert.Equal(Opening + Amount, await SettleAsync(cluster));
        string letters = await cluster.SucceedsAsync("outbox", "--dead");
        Assert.Equal(carrier != Carrier.Question, letters.Contains("from a later backup"));
        Assert.Equal(carrier != Carrier.Question, letters.Contains("--force. Request: {"));
    }

    [Fact]
    public async Task An_asker_that_has_had_its_answer_does_not_get_another()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        (string before, string after) = await BackUpAroundAsync(former, Carrier.Question);
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);

        await ImportAsync(cluster, after, "payer", "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");

        Assert.Equal(Opening + Amount, await SettleAsync(cluster));
        Assert.Equal(1, (await cluster.EntitiesOf(1).States<PayerState>().GetAsync("p"))!.Answers);
    }

    [Fact]
    public async Task A_relay_whose_state_is_the_same_does_not_pass_the_payment_on_again()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        await former.EntitiesOf(1).Get("payer", "relay").AskAsync(new Open());
        (string before, string after) = await BackUpAroundAsync(former, Carrier.Relay);
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);

        await ImportAsync(cluster, after, "payer", "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");

        Assert.Equal(Opening + Amount, await SettleAsync(cluster));
    }

    [Fact]
    public async Task Only_a_forced_requeue_delivers_the_payment()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        (string before, string after) = await BackUpAroundAsync(former, Carrier.Message);
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);
        await ImportAsync(cluster, after, "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");
        await SettleAsync(cluster);

        await cluster.RunAsync("outbox", "requeue", "--key-prefix", "payer/");
        Assert.Equal(Opening + Amount, await SettleAsync(cluster));

        await cluster.SucceedsAsync("outbox", "requeue", "--key-prefix", "payer/", "--force");
        Assert.Equal(Opening + (2 * Amount), await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_state_of_the_restored_backup_gets_the_payment()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        (string before, _) = await BackUpAroundAsync(former, Carrier.Message);
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);
        await cluster.EntitiesOf(1).Get("jar", "a").AskAsync(new Book(1000));

        await ImportAsync(cluster, before, "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");

        Assert.Equal(Opening + Amount, await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_timer_that_the_later_backup_still_has_pays()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        await former.EntitiesOf(1).Get("payer", "p").AskAsync(new Open());
        await SettleAsync(former);
        await former.SucceedsAsync("entities", "pause", "payer", "p");
        await former.EntitiesOf(1).Get("payer", "p").AskAsync(new Pay(Carrier.Timer));
        string before = await BackUpAsync(former, "before");
        await former.EntitiesOf(1).Get("payer", "other").AskAsync(new Open());
        await UntilCentsAsync(former, 2 * Opening);
        await HostCluster.UntilAsync(async () => await CountMessagesAsync(former) == 0);
        string after = await BackUpAsync(former, "after");
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);

        await ImportAsync(cluster, after, "payer", "jar");
        await cluster.SucceedsAsync("entities", "resume", "payer", "p");

        Assert.Equal((2 * Opening) + Amount, await SettleAsync(cluster));
    }

    [Fact]
    public async Task A_message_under_way_in_the_later_backup_is_held_although_its_sender_exists()
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        (string before, _) = await BackUpAroundAsync(former, Carrier.Message);
        await former.SucceedsAsync("entities", "pause", "payer", "p");
        await former.EntitiesOf(1).Get("payer", "p").AskAsync(new Pay(Carrier.Message));
        string later = await BackUpAsync(former, "later");
        await using HostCluster cluster = await RestoreAsync(Host.Standalone, before);

        await ImportAsync(cluster, later, "payer", "jar");

        Assert.Contains("Held: it was under way in a backup of another cluster", await cluster.SucceedsAsync("outbox", "--dead"));
    }

    private static async Task<HostCluster> StartAsync(Host host, string overrides = "")
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Jar>("jar").AddEntity<Payer>("payer"),
            Overrides = _ => overrides,
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    private static async Task<HostCluster> RestoreAsync(Host host, string backup)
    {
        CliResult restore =
            await CommandLine.RunAsync("restore", backup, "--with-erased", "--data", $"{backup}.restored");
        Assert.True(restore.ExitCode == 0, restore.ToString());
        return await StartAsync(host, await File.ReadAllTextAsync(Path.Combine($"{backup}.restored", "restore.conf")));
    }

    /// <summary>The payer is paused in the first backup, with its payment still to come.</summary>
    private static async Task<(string Before, string After)> BackUpAroundAsync(HostCluster cluster, Carrier carrier)
    {
        await cluster.EntitiesOf(1).Get("payer", "p").AskAsync(new Open());
        await UntilCentsAsync(cluster, Opening);
        await SettleAsync(cluster);
        await cluster.SucceedsAsync("entities", "pause", "payer", "p");
        await cluster.EntitiesOf(1).Get("payer", "p").AskAsync(new Pay(carrier));
        string before = await BackUpAsync(cluster, "before");

        await cluster.SucceedsAsync("entities", "resume", "payer", "p");
        await UntilCentsAsync(cluster, Opening + Amount);
        await SettleAsync(cluster);
        return (before, await BackUpAsync(cluster, "after"));
    }

    private static async Task<string> BackUpAsync(HostCluster cluster, string name)
    {
        string backup = Path.Combine(cluster.Folder, $"{name}.backup");
        await cluster.SucceedsAsync("backup", backup);
        return backup;
    }

    private static async Task ImportAsync(HostCluster cluster, string backup, params string[] types)
    {
        string file = Path.Combine(cluster.Folder, "lines.jsonl");
        foreach (string type in types)
        {
            await File.AppendAllTextAsync(file, await cluster.SucceedsAsync("entities", "export", type, "--backup", backup));
        }

        await cluster.SucceedsAsync("entities", "import", file, "--force");
    }

    private static Task UntilCentsAsync(HostCluster cluster, long cents) =>
        HostCluster.UntilAsync(async () => (await cluster.EntitiesOf(1).States<JarState>().GetAsync("a"))?.Cents == cents);

    /// <summary>Returns the jar's balance, once no timer or message is pending.</summary>
    private static async Task<long> SettleAsync(HostCluster cluster)
    {
        await HostCluster.UntilAsync(async () => (await cluster.EntitiesOf(1).States<PayerState>().GetAsync("p"))!.IsDue is false
            && await CountMessagesAsync(cluster) == 0);
        return (await cluster.EntitiesOf(1).States<JarState>().GetAsync("a"))!.Cents;
    }

    private static async Task<long> CountMessagesAsync(HostCluster cluster) =>
        JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
            .Where(queue => (string)queue!["name"]! == "$entity").Sum(queue => (long)queue!["pending"]!);

    internal sealed record Open;

    internal sealed record Pay(Carrier Carrier);

    internal sealed record Due;

    internal sealed class PayerState
    {
        public bool IsOpen { get; set; }

        public bool IsDue { get; set; }

        public int Answers { get; set; }

        public string? Failure { get; set; }
    }

    internal sealed class Payer : Entity<PayerState>
    {
        public void Handle(Open _)
        {
            State.IsOpen = true;
            if (Id != "relay")
            {
                Send<Jar>("a", new Book(Opening));
            }
        }

        public void Handle(Pay pay)
        {
            switch (pay.Carrier)
            {
                case Carrier.Message:
                    Handle(new Due());
                    break;
                case Carrier.Relay:
                    Send<Payer>("relay", new Due());
                    break;
                case Carrier.Timer:
                    State.IsDue = true;
                    SetTimer("pay", TimeSpan.Zero, new Due());
                    break;
                case Carrier.Question:
                    this.Ask<Jar>("a", new Book(Amount), TimeSpan.FromHours(1));
                    break;
            }
        }

        public void Handle(Due _)
        {
            State.IsDue = false;
            Send<Jar>("a", new Book(Amount));
        }

        public void Handle(Answer<Book, bool> answer)
        {
            State.Answers++;
            State.Failure = answer.Failure;
        }
    }
}
