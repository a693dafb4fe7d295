using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Xunit.Abstractions;
using static ActorPhysics.Compatibility.Tests.Upgrade.NodeProcesses;
using static ActorPhysics.Compatibility.Tests.Upgrade.SecondRelease;

namespace ActorPhysics.Compatibility.Tests.Upgrade;

/// <summary>
/// Each row of the table in docs/engine/evolving-a-machine.md has a group, which is used under an old and a new leader while three processes are
/// replaced.
/// </summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EvolvingMachineTests(ITestOutputHelper output) : IDisposable
{
    private static readonly Row[] Rows =
    [
        new("new-command", "versioned", account => account.ApplyOnceRaisedAsync(new Interest(7), change: 7)),
        new("new-member", "versioned", async account =>
        {
            await account.ApplyAsync(new Deposit(5), change: 5);
            await account.TransactAsync(new Total(), answer: account.Balance, isNewQuery: false);
            await account.ApplyOnceRaisedAsync(new Deposit(5, "gift"), change: 105);
            await account.ApplyOnceRaisedAsync(new Deposit(5, Times: 0), change: 0);
        }),
        new("renamed-member", "unversioned", account => account.ApplyAsync(new Withdraw(3), change: -3)),
        new("new-result-member", "unversioned", async account =>
        {
            await account.ApplyAsync(new Deposit(5), change: 5);
            await account.ApplyAsOldClientAsync(new FirstRelease.Deposit(5), change: 5);
            await account.TransactAsync(new Total(), answer: account.Balance, isNewQuery: false);
        }),
        new("other-behaviour", "versioned", account => account.ApplyAsync(new Withdraw(3), change: account.IsRaised ? -3 - Fee : -3)),
        new("new-query", "versioned", account => account.TransactAsync(new Debt(), answer: 0, isNewQuery: true)),
        new("other-answer", "versioned", account => account.TransactAsync(new TotalInMills(), answer: account.Balance * 10, isNewQuery: true)),
        new("other-state", "versioned", account => account.ApplyAsync(new Deposit(5), change: 5)),
        new("removed-command", "versioned", account => account.ApplyAsOldClientAsync(new FirstRelease.Tip(), change: 1)),
    ];

    private readonly NodeProcesses _cluster = new(output, [.. Rows.Select(row => (row.Name, row.Machine))]);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task Every_documented_change_is_rolled_out_under_an_old_and_a_new_leader() => RollAsync(Current);

    [ReleaseTheory]
    [InlineData("standalone")]
    public Task Every_documented_change_is_rolled_out_from_the_released_runtime(string host) => RollAsync(Released!, host);

    [ReleaseTheory]
    [InlineData("standalone")]
    public async Task A_replica_on_the_released_runtime_installs_a_snapshot_of_this_one(string host)
    {
        Process[] nodes = [_cluster.Start(Current, host, 0, "first"), _cluster.Start(Current, host, 1, "first"), _cluster.Start(Released!, host, 2, "first")];
        await using ActorPhysicsClient client = await ConnectAsync(nodes);
        var account = new Account(client, new GroupId(1), new Row("lagging", "versioned", _ => Task.CompletedTask));
        await account.UseAsync(leaders: [3, 1], isComplete: false);
        await StopAsync(nodes[2]);
        while (account.Balance < 1000 && !await IsTrimmedAsync())
        {
            await account.ApplyAsOldClientAsync(new FirstRelease.Deposit(1), change: 1);
        }

        Assert.True(await IsTrimmedAsync());
        await AskAsync(_cluster.Start(Released!, host, 2, "first"), "running?");

        await account.UseAsync(leaders: [3], isComplete: false);

        async Task<bool> IsTrimmedAsync() => account.Balance % 100 == 0 && (await client.StatusAsync())
            .SelectMany(report => report.Status?.Groups.Where(group => group.Group.Value == 1) ?? []).SelectMany(group => group.Replicas)
            .Count(replica => replica.IsLocal && replica.TrimmedThrough.Value > 100) == 2;
    }

    public void Dispose() => _cluster.Dispose();

    private static Task StopAsync(Process node)
    {
        node.StandardInput.Close();
        return node.WaitForExitAsync().WaitAsync(Patience);
    }

    private async Task<ActorPhysicsClient> ConnectAsync(Process[] nodes)
    {
        await Task.WhenAll(nodes.Select(node => AskAsync(node, "running?")));
        return await ActorPhysicsClient.ConnectAsync(new ClientOptions { Nodes = [.. _cluster.Ports.Select(port => NodeAddress.Parse($"127.0.0.1:{port}"))], ConnectTimeout = Patience });
    }

    private async Task RollAsync(string oldProgram, string host = "standalone")
    {
        Process[] nodes = [.. _cluster.Ports.Select((_, index) => _cluster.Start(oldProgram, host, index, "first"))];
        await using ActorPhysicsClient client = await ConnectAsync(nodes);
        Account[] accounts = [.. Rows.Select((row, i) => new Account(client, new GroupId((ulong)i + 1), row))];

        // Enough entries for a snapshot in the first release's shape, also on a runtime that writes none when it stops.
        await Task.WhenAll(accounts.Select(async account =>
        {
            for (int left = account.Row.Name == "other-state" ? 210 : 1; left > 0; left--)
            {
                await account.ApplyAsOldClientAsync(new FirstRelease.Deposit(500), change: 500);
            }
        }));
        for (int index = 0; index < nodes.Length; index++)
        {
            await StopAsync(nodes[index]);
            nodes[index] = _cluster.Start(Current, host, index, "second");
            await AskAsync(nodes[index], "running?");
            bool isComplete = index == nodes.Length - 1;
            ulong[] leaders = isComplete ? [1, 2, 3] : [3, (ulong)index + 1];
            await Task.WhenAll(accounts.Select(account => account.UseAsync(leaders, isComplete)));
            Assert.All((await client.StatusAsync()).SelectMany(report => report.Status?.Groups ?? []).SelectMany(group => group.Replicas), replica => Assert.Equal("", replica.StoppedBecause));
        }
    }

    private sealed record Row(string Name, string Machine, Func<Account, Task> UseAsync);

    /// <summary>A group, and the balance that it must have.</summary>
    private sealed class Account(ActorPhysicsClient client, GroupId group, Row row)
    {
        // What must wait for the version is given up after this. Its outcome does not depend on how far it got.
        private static readonly TimeSpan Briefly = TimeSpan.FromMilliseconds(400);

        private static readonly StateMachineCodecs<Command, Receipt, Query, long> Codecs = StateMachineCodecs<Command, Receipt, Query, long>.Json;

        private readonly MachineClient<Command, Receipt, Query, long> _new = new(client, group);
        private readonly MachineClient<FirstRelease.Command, FirstRelease.Receipt, FirstRelease.Query, long> _old = new(client, group);

        public Row Row => row;
        public long Balance { get; private set; }
        public bool IsRaised { get; private set; }

        public async Task UseAsync(ulong[] leaders, bool isComplete)
        {
            if (isComplete && row.Machine == "versioned")
            {
                await ApplyAsync(new Interest(0), change: 0);
                IsRaised = true;
            }

            foreach (ulong leader in leaders)
            {
                await LeadAsync(new NodeId(leader));
                await row.UseAsync(this);
                Assert.Equal((row.Name, Balance), (row.Name, (await _new.QueryAsync(new Total(), timeout: Patience)).Result));
            }
        }

        public async Task ApplyAsync(Command command, long change) =>
            Assert.Equal((row.Name, Balance += change), (row.Name, (await _new.ApplyAsync(command, Patience)).Result.Balance));

        public async Task ApplyAsOldClientAsync(FirstRelease.Command command, long change) =>
            Assert.Equal((row.Name, Balance += change), (row.Name, (await _old.ApplyAsync(command, Patience)).Result.Balance));

        public Task ApplyOnceRaisedAsync(Command command, long change) =>
            IsRaised ? ApplyAsync(command, change) : Assert.ThrowsAnyAsync<RequestException>(async () => await _new.ApplyAsync(command, Briefly));

        public async Task TransactAsync(Query query, long answer, bool isNewQuery)
        {
            bool commits = IsRaised || !isNewQuery;
            TransactionStep[] steps =
            [
                TransactionStep.Expect(group, Encode(Codecs.Query, query), Encoding.UTF8.GetBytes(answer.ToString(CultureInfo.InvariantCulture))),
                TransactionStep.Do(group, Encode<Command>(Codecs.Command, new Deposit(1))),
            ];

            TransactionOutcome outcome = await client.Transactions.ExecuteAsync(steps, commits ? Patience : Briefly);

            Assert.True(commits == outcome.IsCommitted, $"{row.Name}: {outcome.Fate} {outcome.Detail}");
            Balance += commits ? 1 : 0;
        }

        /// <summary>A node that has just started may miss the first transfer.</summary>
        private async Task LeadAsync(NodeId leader)
        {
            for (var elapsed = Stopwatch.StartNew(); ;)
            {
                try
                {
                    await client.TransferLeadershipAsync(group, leader, Patience);
                    return;
                }
                catch (RequestRefusedException) when (elapsed.Elapsed < Patience)
                {
                    await client.StatusAsync();
                }
            }
        }

        private static ReadOnlyMemory<byte> Encode<T>(ICommandCodec<T> codec, T value)
        {
            var bytes = new ArrayBufferWriter<byte>();
            codec.Encode(value, bytes);
            return bytes.WrittenMemory;
        }
    }
}
