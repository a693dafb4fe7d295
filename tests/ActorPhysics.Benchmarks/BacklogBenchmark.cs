using System.Collections.Concurrent;
using System.Diagnostics;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;

namespace ActorPhysics.Benchmarks;

/// <summary>
/// What a large backlog costs the entities that have nothing to do with it. Three Akka.NET nodes in this process, stored as the template is.
/// </summary>
internal static class BacklogBenchmark
{
    private const int Clients = 64;
    private const int Accounts = 10_000;
    private const int ItemsPerSender = 1000;
    private const int DepositsPerTimer = 20;
    private const int Turns = 4;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(15);
    private static readonly ConcurrentQueue<double> LateMs = new();
    private static long _notes;

    /// <param name="provider">How the provider is dead: it <c>hangs</c>, or it <c>fails</c> at once.</param>
    public static async Task OweCallsAsync(int calls, string provider)
    {
        await using TestCluster cluster = await StartAsync(provider == "hangs");
        EntityClient[] entities = ClientsOf(cluster);
        double before = await WarmUpAsync(entities);
        await FillAsync(entities, calls, new Bill());
        for (int turn = 0; turn < Turns; turn++)
        {
            await MeasureAsync(entities, $"{calls} calls owed", before);
        }
    }

    public static async Task WorkOffMessagesAsync(int messages)
    {
        await using TestCluster cluster = await StartAsync(hangs: false);
        EntityClient[] entities = ClientsOf(cluster);
        double before = await WarmUpAsync(entities);
        await FillAsync(entities, messages, new Publish());
        long early = Interlocked.Read(ref _notes);
        var elapsed = Stopwatch.StartNew();
        for (int turn = 0; turn < Turns; turn++)
        {
            await MeasureAsync(entities, $"{messages - Interlocked.Read(ref _notes)} messages owed", before);
        }

        Console.WriteLine($"Beside the clients, {(Interlocked.Read(ref _notes) - early) / elapsed.Elapsed.TotalSeconds:F0} messages a second.");
        for (long handled = Interlocked.Read(ref _notes); handled < messages; handled = Interlocked.Read(ref _notes))
        {
            await Task.Delay(Turn);
            Console.WriteLine($"Alone, {(Interlocked.Read(ref _notes) - handled) / Turn.TotalSeconds:F0} messages a second.");
        }

        await MeasureAsync(entities, "nothing owed", before);
    }

    private static EntityClient[] ClientsOf(TestCluster cluster) => [.. cluster.Running.Select(node => cluster[node].GetActorPhysics().Entities)];

    private static async Task<double> WarmUpAsync(EntityClient[] entities)
    {
        await entities[0].WithTimeout(TimeSpan.FromMinutes(1)).Get<Account>("first").AskAsync(new Deposit(SetsTimer: false));
        Console.WriteLine("| state | calls/s | ratio | errors | timers late at p99, ms | MiB resident, all three nodes | slowest call, ms |");
        Console.WriteLine("|---|---|---|---|---|---|---|");
        await MeasureAsync(entities, "warming up", double.NaN);
        await MeasureAsync(entities, "warming up", double.NaN);
        double sum = 0;
        for (int turn = 0; turn < Turns; turn++)
        {
            sum += await MeasureAsync(entities, "nothing owed", double.NaN);
        }

        return sum / Turns;
    }

    private static Task FillAsync(EntityClient[] entities, int items, object request) => Parallel.ForAsync(
        0,
        items / ItemsPerSender,
        new ParallelOptions { MaxDegreeOfParallelism = 8 },
        async (sender, cancellation) =>
            await entities[0].WithTimeout(TimeSpan.FromMinutes(5)).Get<Account>($"sender-{sender}").AskAsync(request, cancellation: cancellation));

    private static async Task<double> MeasureAsync(EntityClient[] entities, string state, double baseline)
    {
        LateMs.Clear();
        var elapsed = Stopwatch.StartNew();
        long calls = 0;
        long errors = 0;
        var slowest = new TimeSpan[Clients];
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            while (elapsed.Elapsed < Turn)
            {
                try
                {
                    TimeSpan began = elapsed.Elapsed;
                    var deposit = new Deposit(SetsTimer: Random.Shared.Next(DepositsPerTimer) == 0);
                    await entities[client % entities.Length].Get<Account>($"account-{Random.Shared.Next(Accounts)}").AskAsync(deposit);
                    Interlocked.Increment(ref calls);
                    slowest[client] = TimeSpan.FromTicks(Math.Max(slowest[client].Ticks, (elapsed.Elapsed - began).Ticks));
                }
                catch (Client.RequestException)
                {
                    Interlocked.Increment(ref errors);
                }
            }
        }));

        double rate = calls / elapsed.Elapsed.TotalSeconds;
        double[] late = [.. LateMs.Order()];
        long resident = Process.GetCurrentProcess().PeakWorkingSet64 >> 20;
        Console.WriteLine(
            $"| {state} | {rate:F0} | {rate / baseline:F2} | {errors} | {late.ElementAtOrDefault(late.Length * 99 / 100):F0} | {resident} "
            + $"| {slowest.Max().TotalMilliseconds:F0} |");
        return rate;
    }

    private static Task<TestCluster> StartAsync(bool hangs) => TestCluster.StartAsync(new TestClusterOptions
    {
        Nodes = 3,
        Machines = (_, machines) => machines.AddEntity<Account>("account"),
        Effects = (_, effects) => effects.AddService<Charge, string>("cards", async (_, _, cancellation) =>
        {
            await Task.Delay(hangs ? Timeout.Infinite : 0, cancellation);
            throw new IOException("The provider is down.");
        }),
        Config = """
            actorphysics {
              groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] } ]
              config.group = 1
              persistence.journal = "actorphysics.wal"
              spaces = [ { name = entities, machine = entities, shards = 4, replicas = 3, storage = disk } ]
            }
            """,
    });

    private sealed record Deposit(bool SetsTimer);

    private sealed record Remind(DateTimeOffset Due);

    private sealed record Bill;

    private sealed record Charge(string Card, long Cents) : IRequest<string>;

    private sealed record Publish;

    private sealed record Note;

    private sealed class AccountState
    {
        public long Count { get; set; }
    }

    private sealed class Account : Entity<AccountState>
    {
        public void Handle(Deposit deposit)
        {
            State.Count++;
            if (deposit.SetsTimer)
            {
                SetTimerAt("remind", Now.AddSeconds(1), new Remind(Now.AddSeconds(1)));
            }
        }

        public void Handle(Remind remind) => LateMs.Enqueue((Now - remind.Due).TotalMilliseconds);

        public void Handle(Bill bill)
        {
            for (int i = 0; i < ItemsPerSender; i++)
            {
                Call("cards", new Charge($"{Id}-{i}", 500), new CallOptions { IsUnordered = true });
            }
        }

        public void Handle(Answer<Charge, string> answer) => State.Count++;

        public void Handle(Publish publish)
        {
            for (int i = 0; i < ItemsPerSender; i++)
            {
                Send<Account>($"{Id}-{i}", new Note());
            }
        }

        public void Handle(Note note)
        {
            State.Count++;
            Interlocked.Increment(ref _notes);
        }
    }
}
