using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>A voucher has begun to move money between two jars, and has deleted itself before a backup.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DeletedSenderTests
{
    private const long Opening = 100;
    private const long Amount = 7;

    public enum Way
    {
        Messages,
        Question,
        SeveralQuestions,
        OwnMessage,
    }

    [Theory]
    [InlineData(Host.Standalone, Way.Messages)]
    [InlineData(Host.Akka, Way.Question)]
    [InlineData(Host.Standalone, Way.SeveralQuestions)]
    [InlineData(Host.Standalone, Way.OwnMessage)]
    public async Task Each_import_repeats_its_work_and_all_that_follows(Host host, Way way)
    {
        await using HostCluster cluster = await StartAsync(host);
        string file = await BackUpAndRedeemAsync(cluster, way);

        for (int run = 0; run < 2; run++)
        {
            await cluster.SucceedsAsync("entities", "import", file, "--force");
            Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster, held: 0));
        }

        Assert.Null(await cluster.EntitiesOf(1).States<VoucherState>().GetAsync("v"));
    }

    [Fact]
    public async Task One_that_exists_again_gets_no_answer_of_its_former_life()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string file = await BackUpAndRedeemAsync(cluster, Way.Question);
        await cluster.EntitiesOf(1).Get("voucher", "v").AskAsync(new Issue());

        CliResult import = await cluster.RunAsync("entities", "import", file, "--force");

        Assert.Equal((1, true), (import.ExitCode, import.Errors.Contains("voucher/v: It had been deleted at the time of the backup")));
    }

    [Fact]
    public async Task An_import_warns_of_work_of_the_earlier_release_that_is_older_than_another_line_or_lacks_a_clock()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string file = await BackUpAndRedeemAsync(cluster, Way.Messages);
        CliResult marked = await cluster.RunAsync("entities", "import", file, "--force", "--dry-run");

        string[] lines = await File.ReadAllLinesAsync(file);
        JsonNode voucher = JsonNode.Parse(lines[0])!;
        foreach ((string name, JsonNode? row) in voucher["sent"]!.AsObject().ToArray())
        {
            AwaitedWork work = AwaitedWork.Parser.ParseFrom(Convert.FromBase64String((string)row!));
            work.Send.HeadStartMs = 0;
            voucher["sent"]![name] = Convert.ToBase64String(work.ToByteArray());
        }

        await File.WriteAllLinesAsync(file, [voucher.ToJsonString(), .. lines[1..]]);
        CliResult unmarked = await cluster.RunAsync("entities", "import", file, "--force", "--dry-run");

        voucher["asOf"] = "2020-01-01T00:00:00.000Z";
        await File.WriteAllLinesAsync(file, [voucher.ToJsonString(), .. lines[1..]]);
        CliResult older = await cluster.RunAsync("entities", "import", file, "--force", "--dry-run");

        JsonObject live = JsonNode.Parse(lines[^1])!.AsObject();
        live.Remove("clock");
        live["sent"] = voucher["sent"]!.DeepClone();
        await File.WriteAllLinesAsync(file, [.. lines[..^1], live.ToJsonString()]);
        CliResult clockless = await cluster.RunAsync("entities", "import", file, "--force", "--dry-run");

        Assert.DoesNotContain("release 0.5.0", marked.Errors + unmarked.Errors);
        Assert.Contains("1 lines that repeat a timer or request were exported by the tool of release 0.5.0", clockless.Errors);
        Assert.Contains("Some lines of release 0.5.0 are from an earlier backup", older.Errors);
    }

    [Theory]
    [InlineData(Way.Messages, 2, 2)]
    [InlineData(Way.Question, 1, 1)]
    [InlineData(Way.SeveralQuestions, 1, 2)]
    public async Task Another_cluster_of_the_same_name_holds_its_requests_and_each_takes_effect_once(Way way, int heldAtFirst, int heldAfterRerun)
    {
        await using HostCluster former = await StartAsync(Host.Standalone);
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        string file = await BackUpAndRedeemAsync(former, way);

        foreach (int held in (int[])[heldAtFirst, heldAfterRerun])
        {
            Assert.Contains("may be of another cluster", (await cluster.RunAsync("entities", "import", file, "--force")).Errors);
            Assert.Equal((Opening, Opening), await SettleAsync(cluster, held));
        }

        await cluster.SucceedsAsync("outbox", "requeue", "--key-prefix", "voucher/", "--force");
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster, held: 0));
    }

    private static async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Jar>("jar").AddEntity<Voucher>("voucher"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    /// <summary>Returns the balances, once only held requests are left. Each counts as pending and as dead.</summary>
    private static async Task<(long A, long B)> SettleAsync(HostCluster cluster, int held)
    {
        await HostCluster.UntilAsync(async () => JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray() is var all
            && (all.Sum(queue => (long)queue!["pending"]!), all.Sum(queue => (long)queue!["dead"]!)) == (held, held));
        EntityStates<JarState> jars = cluster.EntitiesOf(1).States<JarState>();
        return ((await jars.GetAsync("a"))!.Cents, (await jars.GetAsync("b"))!.Cents);
    }

    /// <summary>Returns the file with all lines of the backup.</summary>
    private static async Task<string> BackUpAndRedeemAsync(HostCluster cluster, Way way)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        string file = Path.Combine(cluster.Folder, "lines.jsonl");
        await cluster.EntitiesOf(1).Get("jar", "a").AskAsync(new Book(Opening));
        await cluster.EntitiesOf(1).Get("jar", "b").AskAsync(new Book(Opening));
        await cluster.EntitiesOf(1).Get("voucher", "v").AskAsync(new Issue());
        await cluster.SucceedsAsync("entities", "pause", "voucher", "v");
        await cluster.EntitiesOf(1).Get("voucher", "v").AskAsync(new Redeem(way));
        await cluster.SucceedsAsync("backup", backup);
        await cluster.SucceedsAsync("entities", "resume", "voucher", "v");
        Assert.Equal((Opening - Amount, Opening + Amount), await SettleAsync(cluster, held: 0));

        string vouchers = await cluster.SucceedsAsync("entities", "export", "voucher", "--backup", backup);
        await File.WriteAllTextAsync(file, vouchers + await cluster.SucceedsAsync("entities", "export", "jar", "--backup", backup));
        return file;
    }

    internal sealed record Issue;

    internal sealed record Redeem(Way Way);

    internal sealed record Move;

    internal sealed record Book(long Cents) : IRequest<bool>;

    internal sealed class JarState
    {
        public long Cents { get; set; }
    }

    internal sealed class Jar : Entity<JarState>
    {
        public bool Handle(Book book)
        {
            State.Cents += book.Cents;
            return true;
        }
    }

    internal sealed class VoucherState
    {
        public bool IsIssued { get; set; }
    }

    internal sealed class Voucher : Entity<VoucherState>
    {
        public void Handle(Issue _) => State.IsIssued = true;

        public void Handle(Redeem redeem)
        {
            switch (redeem.Way)
            {
                case Way.Messages:
                    Handle(new Move());
                    break;
                case Way.Question:
                    this.Ask<Jar>("a", new Book(-Amount), TimeSpan.FromHours(1));
                    break;
                case Way.SeveralQuestions:
                    this.AskAll<Jar, Book>([("a", new Book(-Amount))], TimeSpan.FromHours(1));
                    break;
                case Way.OwnMessage:
                    Send<Voucher>(Id, new Move());
                    break;
            }

            Delete();
        }

        public void Handle(Move _)
        {
            Send<Jar>("a", new Book(-Amount));
            Credit();
        }

        public void Handle(Answer<Book, bool> _) => Credit();

        public void Handle(Answers<Book, bool> _) => Credit();

        private void Credit()
        {
            Send<Jar>("b", new Book(Amount));
            Delete();
        }
    }
}
