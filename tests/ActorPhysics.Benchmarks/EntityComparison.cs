using System.Collections.Immutable;
using System.Diagnostics;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;

namespace ActorPhysics.Benchmarks;

/// <summary>Entities on Akka.NET nodes in this process, with their SQLite journals and four shards.</summary>
internal static class EntityComparison
{
    private const int Clients = 64;
    private const int Accounts = 10_000;
    private const int Rounds = 5;

    /// <summary>Deposits to a typed machine, to as many entities, and to one entity, in turns on three nodes. Round 0 warms up.</summary>
    public static async Task CompareAsync(string storage, TimeSpan duration)
    {
        await using TestCluster cluster = await StartAsync(nodes: 3, storage);
        PhysicsNode[] nodes = [.. cluster.Running.Select(node => cluster[node].GetActorPhysics())];
        var banks = Array.ConvertAll(nodes, node => node.MachineSpace(new Bank(), "bank"));
        EntityClient[] entities = [.. nodes.Select(node => node.Entities.WithTimeout(TimeSpan.FromMinutes(1)))];
        Console.WriteLine("| round | machine, calls/s | entities | ratio | one entity | ratio to entities |\n|---|---|---|---|---|---|");
        for (int round = 0; round <= Rounds; round++)
        {
            TimeSpan time = round == 0 ? 4 * duration : duration;
            double machine = await RateAsync(time, (node, deposit) => banks[node].ApplyAsync(deposit, TimeSpan.FromMinutes(1)).AsTask());
            double spread = await RateAsync(time, (node, deposit) => entities[node].Get<Account>(deposit.Account).AskAsync(deposit));
            double hot = await RateAsync(duration, (node, deposit) => entities[node].Get<Account>("hot").AskAsync(deposit));
            Console.WriteLine($"| {round} | {machine:F0} | {spread:F0} | {spread / machine:F2} | {hot:F0} | {hot / spread:F2} |");
        }
    }

    /// <summary>Fills one node with entities of 200 bytes, of which each tenth has a timer. In a cluster of three, each node holds the same.</summary>
    public static async Task FillAsync(int count)
    {
        await using TestCluster cluster = await StartAsync(nodes: 1, "disk");
        EntityClient entities = cluster[1].GetActorPhysics().Entities.WithTimeout(TimeSpan.FromMinutes(5));
        var elapsed = Stopwatch.StartNew();
        foreach ((int from, int to, bool hasTimers) in ((int, int, bool)[])[(0, count - (count / 10), false), (count - (count / 10), count, true)])
        {
            await Parallel.ForAsync(from, to, new ParallelOptions { MaxDegreeOfParallelism = 1024 }, async (number, cancellation) =>
                await entities.Get<Account>($"{number}").AskAsync(new Open(hasTimers), cancellation: cancellation));
            Console.Write($"{to} entities and {(hasTimers ? to - from : 0)} timers after {elapsed.Elapsed.TotalSeconds:F0} s; ");
            await Task.Delay(TimeSpan.FromSeconds(45));
            TimeSpan before = Environment.CpuUsage.TotalTime;
            await Task.Delay(TimeSpan.FromSeconds(20));
            Console.WriteLine($"idle at {(Environment.CpuUsage.TotalTime - before).TotalSeconds / 20:P2} of a core; at most {Process.GetCurrentProcess().PeakWorkingSet64 >> 20} MiB resident");
        }
    }

    private static Task<TestCluster> StartAsync(int nodes, string storage) => TestCluster.StartAsync(new TestClusterOptions
    {
        Nodes = nodes,
        Machines = (_, machines) => machines.AddEntity<Account>("account").Add("bank", () => new Bank()),
        Config = $$"""
            actorphysics {
              groups = [ { id = 1, name = config, machine = config, members = [{{string.Join(", ", Enumerable.Range(1, nodes))}}] } ]
              config.group = 1
              space-defaults { shards = 4, replicas = {{nodes}} }
              spaces = [ { name = bank, machine = bank }, { name = entities, machine = entities, storage = {{storage}} } ]
            }
            """,
    });

    private static async Task<double> RateAsync(TimeSpan duration, Func<int, Deposit, Task> call)
    {
        var elapsed = Stopwatch.StartNew();
        long calls = 0;
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            for (; elapsed.Elapsed < duration; Interlocked.Increment(ref calls))
            {
                await call(client % 3, new Deposit($"account-{Random.Shared.Next(Accounts)}", 1));
            }
        }));
        return calls / elapsed.Elapsed.TotalSeconds;
    }

    private sealed record Deposit(string Account, long Cents) : IRequest<long>;

    private sealed record Open(bool Expires);

    private sealed class AccountState
    {
        public long Cents { get; set; }
        public string Note { get; set; } = "";
    }

    private sealed class Account : Entity<AccountState>
    {
        public long Handle(Deposit deposit) => State.Cents += deposit.Cents;

        public void Handle(Open open)
        {
            State.Note = Random.Shared.GetHexString(179);
            if (open.Expires)
            {
                ExpireAfter(TimeSpan.FromDays(1));
            }
        }
    }

    private sealed class Bank : StateMachine<Deposit, long, string, long>, IPartitioned<Deposit, string>
    {
        private ImmutableSortedDictionary<string, long> _accounts = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

        public override long Apply(in ApplyContext context, Deposit command)
        {
            long balance = Query(command.Account) + command.Cents;
            _accounts = _accounts.SetItem(command.Account, balance);
            return balance;
        }

        public override long Query(string query) => _accounts.GetValueOrDefault(query);
        public override IStateCapture Capture() => StateCapture.Json(_accounts);
        public override void Restore(Stream snapshot) => _accounts = StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(snapshot);
        public SpaceKey? KeyOfCommand(Deposit command) => SpaceKey.OfText(command.Account);
        public SpaceKey? KeyOfQuery(string query) => SpaceKey.OfText(query);
        public IStateCapture Partition(KeyRange range, ShardingKind kind) => StateCapture.Json(KeyedState.TakeOut(ref _accounts, range, kind));
        public void Absorb(Stream part) => _accounts = KeyedState.Join(_accounts, StateCapture.ReadJson<ImmutableSortedDictionary<string, long>>(part));
        public SpaceKey? MiddleKey(KeyRange range) => KeyedState.MiddleKey(_accounts, range);
    }
}
