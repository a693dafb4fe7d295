using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

/// <summary>What a restore cannot repeat as it was waits for an operator, who can finish it.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class RestoredWorkTests : IDisposable
{
    private const string Settings = "effects { max-backoff = 500 ms, max-attempts = 100000 }\ngroup-defaults.members = [1]";
    private const string Refund = "refund";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("restored-");
    private readonly ConcurrentQueue<(string Payer, string Key)> _charges = [];

    private string Backup => PathOf("night.backup");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(Host.Standalone, false)]
    [InlineData(Host.Akka, true)]
    public async Task Entities_that_a_restore_has_erased_get_all_that_was_owed_to_them(Host host, bool isHeld)
    {
        // The backup has a call of a, a message of b to itself, and a job that has yet to come to c, d and e.
        await using (HostCluster former = await StartAsync<StalledLevy>(host))
        {
            EntityClient entities = former.EntitiesOf(1);
            await OpenAsync(former, "abcde");
            await entities.Get<Payer>("e").AskAsync(new SetActive(false));
            await former.SucceedsAsync("outbox", "pause", "cards");
            await former.SucceedsAsync("entities", "pause", "payer", "b");
            await entities.Get<Payer>("b").AskAsync(new PayByMessage());
            await entities.Get<Payer>("a").AskAsync(new Due());
            await entities.Get("levy", "run").AskAsync(new StartJob<Due>(new Due(), PerSecond: 2));
            await former.SucceedsAsync("backup", Backup);
            await Task.WhenAll("abcde".Select(id => entities.Get<Payer>($"{id}").AskAsync(new Leave())));
            await former.SucceedsAsync("backup", PathOf("later.backup"));
        }

        CliResult restore = await UnpackAsync(["--erasures-from", PathOf("later.backup"), .. isHeld ? ["--hold"] : Array.Empty<string>()]);
        Assert.Contains("to finish: payer/c", restore.Output);
        await using HostCluster cluster = await StartAsync<Levy>(host, restore: restore);
        Assert.Contains("can only be dropped", (await cluster.RunAsync("outbox", "requeue", "--all")).Errors);
        if (!isHeld)
        {
            await cluster.SucceedsAsync("outbox", "resume", "--all");
            await cluster.ReleaseAsync();
            await UntilListedAsync(cluster, "levy", "over payer/c", "over payer/d", "over payer/e");

            // The answers to a's own call and to that of the job must wait, or their handler makes a refund.
            string outbox = "";
            await Eventually.HoldsAsync(HaveAnswersComeAsync, () => outbox);
            Assert.DoesNotContain(_charges, charge => charge.Payer == Refund);

            async Task<bool> HaveAnswersComeAsync()
            {
                outbox = await cluster.SucceedsAsync("outbox");
                return _charges.Any(charge => charge.Payer == Refund)
                    || outbox.Split('\n').Count(line => line.Contains("payer/a > payer/a")) == 2;
            }
        }

        string lines = await cluster.SucceedsAsync("entities", "export", "payer", "--backup", Backup);
        await File.WriteAllTextAsync(PathOf("lines"), lines);
        await cluster.SucceedsAsync("entities", "import", PathOf("lines"), "--with-erased", "--force");
        await cluster.SucceedsAsync("outbox", isHeld ? "resume" : "requeue", "--all");
        await cluster.ReleaseAsync();

        await HostCluster.UntilAsync(async () => await cluster.EntitiesOf(1).States<JobState>().GetAsync("run") is { Status: JobStatus.Done });
        await UntilPaidAsync(cluster, 2, 2, 1, 1, 0);
        Assert.Equal(5, _charges.Distinct().Count());
        Assert.All((await cluster.EntitiesOf(1).ReadFailuresAsync("payer")).Items, each => Assert.Contains("was erased again", each.Reason));
    }

    private static Task OpenAsync(HostCluster cluster, string ids) =>
        Task.WhenAll(ids.Select(id => cluster.EntitiesOf(1).Get<Payer>($"{id}").AskAsync(new SetActive(true))));

    private static Task UntilListedAsync(HostCluster cluster, string type, params string[] texts)
    {
        string listed = "";
        return Eventually.HoldsAsync(HasAllAsync, () => listed);

        async Task<bool> HasAllAsync()
        {
            FailureList failures = await cluster.EntitiesOf(1).ReadFailuresAsync(type);
            listed = string.Join('\n', failures.Items.Select(each => $"{type}/{each.Id} {each.Request}: {each.Reason}"));
            return texts.All(text => listed.Contains(text, StringComparison.Ordinal));
        }
    }

    private static Task UntilPaidAsync(HostCluster cluster, params int[] expected)
    {
        int[] paid = [];
        return Eventually.HoldsAsync(IsPaidAsync, () => string.Join(' ', paid));

        async Task<bool> IsPaidAsync()
        {
            bool isAtRest = (long)JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["pending"]! == 0;
            paid = [.. (await cluster.EntitiesOf(1).States<PayerState>().ListAsync()).Items.Values.Select(payer => payer.Paid)];
            return isAtRest && paid.SequenceEqual(expected);
        }
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private Task<CliResult> UnpackAsync(params string[] options) =>
        CommandLine.RunAsync(["restore", Backup, "--with-erased", "--data", PathOf("data"), .. options]);

    private async Task<HostCluster> StartAsync<TLevy>(Host host, CliResult? restore = null)
        where TLevy : Levy
    {
        Assert.True(restore is null or { ExitCode: 0 }, $"{restore}");
        string settings = restore is null ? "" : await File.ReadAllTextAsync(PathOf("data/restore.conf"));
        HostCluster cluster = await new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => machines.AddEntity<Payer>("payer").AddEntity<TLevy>("levy"),
            Overrides = _ => settings,
            Effects = (_, effects) => effects.AddService<Debit, string>("cards", (debit, key, _) =>
            {
                _charges.Enqueue((debit.Payer, key));
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed record SetActive(bool IsActive);

    internal sealed record Due;

    internal sealed record Debit(string Payer) : IRequest<string>;

    internal sealed record PayByMessage;

    internal sealed record AddPaid(int Count);

    internal sealed record Leave;

    internal sealed class PayerState
    {
        [Indexed] public bool IsActive { get; set; }

        public int Paid { get; set; }
    }

    internal sealed class Payer : Entity<PayerState>
    {
        public void Handle(SetActive set) => State.IsActive = set.IsActive;

        public void Handle(Due _)
        {
            if (Exists)
            {
                Call("cards", new Debit(Id));
            }
        }

        public void Handle(Answer<Debit, string> _)
        {
            if (Exists)
            {
                State.Paid++;
            }
            else
            {
                Call("cards", new Debit(Refund));
            }
        }

        public void Handle(PayByMessage _) => Send<Payer>(Id, new AddPaid(1));

        public void Handle(AddPaid add) => State.Paid += add.Count;

        public void Handle(Leave _) => this.EraseAndKeep(new PayerState { Paid = State.Paid });
    }

    internal class Levy : BulkJob<PayerState, Due>
    {
        protected override EntityQuery<PayerState> Receivers(EntityClient entities, Due message) =>
            entities.States<PayerState>().Where(payer => payer.IsActive);
    }

    /// <summary>It gets no further than its first batch, however late the backup is taken.</summary>
    internal sealed class StalledLevy : Levy
    {
        protected override EntityQuery<PayerState> Receivers(EntityClient entities, Due message) =>
            State.Sent == 0 ? base.Receivers(entities, message) : throw new InvalidOperationException("The job is stalled.");
    }
}
