using System.Diagnostics;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;

namespace ActorPhysics.Benchmarks;

/// <summary>Shows what an operation costs as the data grows, on one Akka.NET node with the write-ahead log and entities on disk.</summary>
internal static class EntityCosts
{
    private const int Customers = 1000;
    private const int Repeats = 2000;

    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>A page of 20, a count of 1,000 and a call that takes a unique value, at a tenth of the entities and at all of them.</summary>
    public static async Task QueriesAsync(int count)
    {
        await using TestCluster cluster = await StartAsync();
        EntityClient entities = EntitiesOf(cluster);
        EntityStates<OrderState> orders = entities.States<OrderState>();
        int stored = 0;
        int coupons = 0;
        foreach (int size in (int[])[count / 10, count])
        {
            await Parallel.ForAsync(stored, size, new ParallelOptions { MaxDegreeOfParallelism = 1024 }, async (number, cancellation) =>
                await entities.Get<Order>($"{number}").AskAsync(new Place(number), cancellation: cancellation));
            stored = size;
            await MeasureAsync($"{size} entities, a page", async () =>
            {
                int customer = Random.Shared.Next(Customers);
                EntityQuery<OrderState> newest = orders.Where(order => order.Customer == customer).OrderByDescending(order => order.PlacedAt);
                Require(Math.Min(20, size / Customers), (await newest.ReadAsync(limit: 20)).Items.Count);
            });
            await MeasureAsync($"{size} entities, a count", async () =>
            {
                DateTimeOffset from = Start.AddSeconds(Random.Shared.Next(size - 1000));
                Require(1000, await orders.Where(order => order.PlacedAt >= from && order.PlacedAt < from.AddSeconds(1000)).CountAsync());
            });
            await MeasureAsync(
                $"{size} entities, a unique value", () => entities.Get<Order>($"{Random.Shared.Next(size)}").AskAsync(new Redeem(++coupons)));
        }
    }

    /// <summary>One more item in a list of ten and in one of this many.</summary>
    public static async Task CallsAsync(int items)
    {
        await using TestCluster cluster = await StartAsync();
        EntityClient entities = EntitiesOf(cluster);
        foreach (int size in (int[])[10, items])
        {
            EntityRef order = entities.Get<Order>($"list-{size}");
            for (int left = size; left > 0; left -= 5000)
            {
                await order.AskAsync(new Append(Math.Min(left, 5000)));
            }

            await MeasureAsync($"one more of {size} items", () => order.AskAsync(new Append(1)));
        }
    }

    /// <summary>
    /// Splits one shard while each of several callers changes an entity of its own. The callers whose entities stay wait only while the node pauses.
    /// </summary>
    public static async Task SplitAsync(int count)
    {
        await using TestCluster cluster = await StartAsync(shards: 1);
        EntityClient entities = EntitiesOf(cluster);
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (number, cancellation) =>
            await entities.Get<Order>($"{number}").AskAsync(new Fill(Lines: 20), cancellation: cancellation));

        var control = new ControlClient(cluster[1].GetActorPhysics().Client);
        EntityRef[] orders = [.. Enumerable.Range(0, 16).Select(number => entities.Get<Order>($"{number}"))];
        ShardMap before = (await control.DescribeAsync("entities"))!.Map;
        var elapsed = Stopwatch.StartNew();
        Task<ControlResult> split = control.SplitIntoAsync("entities", 2);
        TimeSpan[] waits = await Task.WhenAll(orders.Select(order => LongestWaitAsync(order, split)));
        Console.WriteLine($"{(await split).Outcome} after {elapsed.Elapsed.TotalSeconds:F1} s");

        ShardMap after = (await control.DescribeAsync("entities"))!.Map;
        foreach (IGrouping<bool, TimeSpan> alike in Enumerable.Range(0, orders.Length).GroupBy(at => HasMoved(orders[at]), at => waits[at]))
        {
            Console.WriteLine($"{alike.Count()} entities {(alike.Key ? "moved" : "stayed")}; the longest wait was {alike.Max().TotalSeconds:F2} s");
        }

        bool HasMoved(EntityRef order)
        {
            byte[] key = Encoding.UTF8.GetBytes(order.ToString());
            return before.Find(key.AsSpan()).Group != after.Find(key.AsSpan()).Group;
        }
    }

    private static async Task<TimeSpan> LongestWaitAsync(EntityRef order, Task until)
    {
        TimeSpan longest = default;
        while (!until.IsCompleted)
        {
            long began = Stopwatch.GetTimestamp();
            await order.AskAsync(new Count(By: 1));
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
            await Task.Delay(TimeSpan.FromMilliseconds(10));
        }

        return longest;
    }

    private static void Require(long expected, long actual)
    {
        if (expected != actual)
        {
            throw new InvalidOperationException($"The query found {actual} entities, and should find {expected}.");
        }
    }

    /// <summary>One caller. The first half warms up.</summary>
    private static async Task MeasureAsync(string name, Func<Task> operation)
    {
        var elapsed = new Stopwatch();
        TimeSpan cpu = default;
        long allocated = 0;
        for (int i = -Repeats / 2; i < Repeats / 2; i++)
        {
            if (i == 0)
            {
                elapsed.Start();
                cpu = Environment.CpuUsage.TotalTime;
                allocated = GC.GetTotalAllocatedBytes();
            }

            await operation();
        }

        const double Measured = Repeats / 2;
        cpu = Environment.CpuUsage.TotalTime - cpu;
        Console.WriteLine(
            $"{name}: {elapsed.Elapsed.TotalMilliseconds / Measured:F2} ms, {cpu.TotalMilliseconds / Measured:F2} ms of CPU, "
            + $"{(GC.GetTotalAllocatedBytes() - allocated) / Measured / 1024:F0} KiB allocated");
    }

    internal static EntityClient EntitiesOf(TestCluster cluster) => cluster[1].GetActorPhysics().Entities.WithTimeout(TimeSpan.FromMinutes(5));

    private static Task<TestCluster> StartAsync(int shards = 4) => StartAsync(machines => machines.AddEntity<Order>("order"), shards);

    internal static Task<TestCluster> StartAsync(Action<StateMachineRegistry> register, int shards) => TestCluster.StartAsync(new TestClusterOptions
    {
        Nodes = 1,
        Machines = (_, machines) => register(machines),
        Config = $$"""
            actorphysics {
              groups = [ { id = 1, name = config, machine = config, members = [1] } ]
              config.group = 1
              persistence.journal = "actorphysics.wal"
              spaces = [ { name = entities, machine = entities, storage = disk, shards = {{shards}}, replicas = 1 } ]
            }
            """,
    });

    private sealed record Place(int Number);

    private sealed record Redeem(int Coupon);

    private sealed record Append(int Items);

    private sealed record Fill(int Lines);

    private sealed record Count(int By) : IRequest<int>;

    private sealed record Line(string Article, string Text, long Cents);

    [OrderedIndex(nameof(Customer), nameof(PlacedAt))]
    [OrderedIndex(nameof(PlacedAt))]
    [OrderedIndex(nameof(Coupon), IsUnique = true)]
    private sealed class OrderState
    {
        public int Customer { get; set; }
        public DateTimeOffset PlacedAt { get; set; }
        public int? Coupon { get; set; }
        public int Changes { get; set; }
        public List<Line> Lines { get; } = [];
    }

    private sealed class Order : Entity<OrderState>
    {
        private DurableList<long> Ledger => ListOf<long>("ledger");

        public void Handle(Place place) => (State.Customer, State.PlacedAt) = (place.Number % Customers, Start.AddSeconds(place.Number));

        public void Handle(Redeem redeem) => State.Coupon = redeem.Coupon;

        public int Handle(Count count) => State.Changes += count.By;

        public void Handle(Fill fill) =>
            State.Lines.AddRange(Enumerable.Range(0, fill.Lines).Select(number => new Line($"article-{number}", new string('x', 50), 250)));

        public void Handle(Append append)
        {
            for (int i = 0; i < append.Items; i++)
            {
                Ledger.Add(i);
            }
        }
    }
}
