using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SnapshotIsolationTests
{
    private readonly ConcurrentQueue<Observed> _history = new();
    private ActorPhysicsClient _client = null!;
    private int _events;
    private int _commits;

    [Theory]
    [BothHosts]
    public async Task The_checker_finds_write_skew_and_nothing_worse_through_a_split_and_a_lost_node(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "lists", "--shards", "2");
        _client = await cluster.ConnectAsync();

        // An election may abort any transaction, so each case is tried until it is undisturbed.
        await HostCluster.UntilAsync(async () => await RaceAsync(0, 1) is (true, true));
        await HostCluster.UntilAsync(async () => await RaceAsync(0, 0) is (true, false));
        await HostCluster.UntilAsync(() => ReadsUnusedShardsAtItsMomentAsync(cluster));

        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(Enumerable.Range(0, 4).Select(seed => LoadAsync(new Random(seed), stop.Token)));
        await cluster.SucceedsAsync("split", "lists", "--into", "3");
        await cluster.KillAsync(3);
        int enough = _commits + 20;
        await HostCluster.UntilAsync(() => Task.FromResult(Volatile.Read(ref _commits) >= enough));
        await stop.CancelAsync();
        await load;

        IsolationReport report = IsolationChecker.Check(BuildHistory());
        Assert.True(report.Judge(IsolationLevel.SnapshotIsolation) == Verdict.Holds, string.Join('\n', report.Anomalies.Select(found => found.Draw(report.History))));
        Assert.Equal(Verdict.Violated, report.Judge(IsolationLevel.Serializable));
    }

    private async Task<bool> ReadsUnusedShardsAtItsMomentAsync(HostCluster cluster)
    {
        string space = $"fresh{++_events}";
        await cluster.SucceedsAsync("spaces", "create", space, "--shards", "2");
        string[] keys = [.. Enumerable.Range(0, 8).Select(key => $"k{key}")];
        Task WriteAllAsync(byte value) => Task.WhenAll(keys.Select(async key => await new KvSpaceClient(_client, space).PutAsync(key, new[] { value })));

        await WriteAllAsync(1);
        Transaction transaction = _client.Transactions.Begin(TransactionIsolation.Snapshot);
        try
        {
            foreach (string key in keys)
            {
                ReadOnlyMemory<byte> answer = await transaction.ReadAsync(space, Encoding.UTF8.GetBytes(key), KvQueries.Get(key));
                Assert.Equal(1, KvResult.Read(answer.Span)!.Value.GetValueOrDefault().Span[0]);
                await (key == keys[0] ? WriteAllAsync(2) : Task.CompletedTask);
            }

            return true;
        }
        catch (SnapshotLostException)
        {
            return false;
        }
    }

    /// <summary>Two transactions read the same two lists; then each appends to one.</summary>
    private async Task<(bool, bool)> RaceAsync(int firstKey, int secondKey) => (await ReadAsync(0, 1), await ReadAsync(0, 1)) is ({ } first, { } second)
        ? (await AppendAsync(first, firstKey), await AppendAsync(second, secondKey))
        : default;

    private async Task LoadAsync(Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            int[] keys = [.. Enumerable.Range(0, 8).OrderBy(_ => random.Next()).Take(3)];
            if (await ReadAsync(keys) is { } observed)
            {
                await AppendAsync(observed, keys[..random.Next(3)]);
            }
        }
    }

    private async Task<Observed?> ReadAsync(params int[] keys)
    {
        var observed = new Observed(_client.Transactions.Begin(TransactionIsolation.Snapshot), Interlocked.Increment(ref _events), []);
        try
        {
            foreach (int key in keys)
            {
                ReadOnlyMemory<byte> answer = await observed.Transaction.ReadAsync("lists", Encoding.UTF8.GetBytes($"k{key}"), KvQueries.Get($"k{key}"));
                observed.Lists[key] = MemoryMarshal.Cast<byte, int>(KvResult.Read(answer.Span)!.Value.GetValueOrDefault().Span).ToArray();
            }

            return observed;
        }
        catch (SnapshotLostException)
        {
            return null;
        }
    }

    private async Task<bool> AppendAsync(Observed observed, params int[] keys)
    {
        foreach (int key in keys)
        {
            observed.Transaction.Add(new KvSpaceClient(_client, "lists").Put($"k{key}", observed.Lists[key].Append(observed.Id).SelectMany(BitConverter.GetBytes).ToArray()));
        }

        TransactionFate fate = (await observed.Transaction.CommitAsync()).Fate;
        _history.Enqueue(observed with { Appended = keys, Fate = fate, End = Interlocked.Increment(ref _events) });
        Interlocked.Add(ref _commits, fate == TransactionFate.Committed && keys.Length > 0 ? 1 : 0);
        return fate == TransactionFate.Committed;
    }

    private TransactionHistory BuildHistory()
    {
        var history = new TransactionHistoryBuilder();
        foreach (Observed observed in _history.OrderBy(observed => observed.Id))
        {
            history.Begin(observed.Id, observed.Id, observed.Id);
            foreach ((int key, int[] list) in observed.Lists)
            {
                history.ReadList(history.Token(key), [.. list.Select(element => history.Token(element))]);
            }

            Array.ForEach(observed.Appended, key => history.Append(history.Token(key), history.Token(observed.Id)));
            history.End(Enum.Parse<Checking.Isolation.ObservedOutcome>(observed.Fate.ToString()), observed.End);
        }

        return history.Build();
    }

    private sealed record Observed(Transaction Transaction, int Id, Dictionary<int, int[]> Lists, TransactionFate Fate = default, int End = 0)
    {
        public int[] Appended { get; init; } = [];
    }
}
