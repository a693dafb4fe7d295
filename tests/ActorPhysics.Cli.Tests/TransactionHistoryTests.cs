using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorPhysics.Checking;
using ActorPhysics.Checking.Isolation;
using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Xunit.Abstractions;
using Ended = ActorPhysics.Checking.Isolation.ObservedOutcome;

namespace ActorPhysics.Cli.Tests;

/// <summary>Transactions over shards whose node processes are killed, as an outside checker sees them.</summary>
[Trait("Seed", "5.5")]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TransactionHistoryTests(ITestOutputHelper output)
{
    private const string Space = "lists";
    private const int Keys = 6;
    private const int Callers = 8;
    private const int Kills = 3;
    private const int CommitsBetweenKills = 60;

    private readonly Lock _gate = new();
    private readonly List<Told> _told = [];
    private int _events;
    private int _committed;

    /// <summary>Each key holds a list; a transaction reads some and appends to some of what it read, an element that nobody else appends.</summary>
    [Fact]
    [Trait("Pitfall", "49")]
    [Trait("Pitfall", "51")]
    public async Task History_of_transactions_over_shards_is_strictly_serializable_while_nodes_are_killed()
    {
        await using LocalCluster cluster = await LocalCluster.StartAsync(3);
        CliResult created = await cluster.RunAsync("spaces", "create", Space, "--shards", "4");
        Assert.True(created.ExitCode == 0, created.ToString());
        await using ActorPhysicsClient client = await cluster.ConnectAsync();
        using var stop = new CancellationTokenSource();
        Task[] callers = [.. Enumerable.Range(0, Callers).Select(caller => Task.Run(() => CallAsync(client, caller, stop.Token), CancellationToken.None))];
        for (int kill = 0; kill <= Kills; kill++)
        {
            int enough = Volatile.Read(ref _committed) + CommitsBetweenKills;
            await Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref _committed) >= enough), () => $"{_committed} transactions committed, {enough} were hoped for");
            if (kill < Kills)
            {
                Process.GetProcessById(cluster.ProcessOf(kill + 1)).Kill();
            }
        }

        await stop.CancelAsync();
        await Task.WhenAll(callers);
        IsolationReport report = IsolationChecker.Check(Build());
        output.WriteLine($"{_told.Count} transactions, {_committed} committed, {_told.Count(told => told.Outcome == Ended.Unknown)} unknown");
        Assert.True(
            report.Judge(IsolationLevel.StrictSerializable) == Verdict.Holds,
            $"{report.Undecided} {string.Join("\n", report.Anomalies.Select(anomaly => $"{anomaly.Type}\n{anomaly.Draw(report.History)}"))}");
    }

    private async Task CallAsync(ActorPhysicsClient client, int caller, CancellationToken stop)
    {
        var lists = new KvSpaceClient(client, Space);
        var random = new Random(caller);
        for (long number = 0; !stop.IsCancellationRequested; number++)
        {
            long element = (number * Callers) + caller;
            var told = new Told(caller, Interlocked.Increment(ref _events));
            Transaction transaction = client.Transactions.Begin();
            try
            {
                foreach (int key in Enumerable.Range(0, Keys).OrderBy(_ => random.Next()).Take(random.Next(1, 4)))
                {
                    string name = $"list{key}";
                    ReadOnlyMemory<byte> answer = await transaction.ReadAsync(lists.Space, Encoding.UTF8.GetBytes(name), KvQueries.Get(name), CancellationToken.None);
                    string read = Encoding.UTF8.GetString(KvResult.Read(answer.Span)!.Value.GetValueOrDefault().Span);
                    told.Reads.Add((key, [.. read.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(item => long.Parse(item, CultureInfo.InvariantCulture))]));
                    if (random.Next(2) == 0)
                    {
                        told.Appends.Add((key, element));
                        transaction.Add(lists.Put(name, Encoding.UTF8.GetBytes($"{read},{element}")));
                    }
                }
            }
            catch (RequestException)
            {
                // It never asked to commit, so nobody will ever see anything of it.
                continue;
            }

            ActorPhysics.Client.Transactions.TransactionOutcome outcome = await transaction.CommitAsync(cancellation: CancellationToken.None);
            told.Outcome = outcome.Fate switch
            {
                TransactionFate.Committed => Ended.Committed,
                TransactionFate.Aborted => Ended.Aborted,
                _ => Ended.Unknown,
            };
            told.End = Interlocked.Increment(ref _events);
            Interlocked.Add(ref _committed, outcome.IsCommitted ? 1 : 0);
            lock (_gate)
            {
                _told.Add(told);
            }
        }
    }

    private TransactionHistory Build()
    {
        var history = new TransactionHistoryBuilder();
        int index = 0;
        foreach (Told told in _told.OrderBy(told => told.Begun))
        {
            history.Begin(told.Caller, told.Begun, index++);

            // What a transaction read that did not commit may be of several moments: it was aborted for that.
            foreach ((int key, long[] elements) in told.Outcome == Ended.Committed ? told.Reads : [])
            {
                history.ReadList(history.Token(key), [.. elements.Select(element => history.Token(element))]);
            }

            foreach ((int key, long element) in told.Appends)
            {
                history.Append(history.Token(key), history.Token(element));
            }

            history.End(told.Outcome, told.End);
        }

        return history.Build();
    }

    private sealed record Told(int Caller, int Begun)
    {
        public List<(int Key, long[] Elements)> Reads { get; } = [];

        public List<(int Key, long Element)> Appends { get; } = [];

        public Ended Outcome { get; set; }

        public int End { get; set; }
    }
}
