using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Benchmarks;

/// <summary>What continuous backup to a folder costs, and how long a restore takes. The nodes are Akka.NET's, with entities on disk.</summary>
internal sealed class ArchiveBenchmark : IDisposable
{
    private const int Clients = 64;
    private const int Accounts = 4000;
    private const int Rounds = 6;

    // Continuous backup promises to have a write by then.
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("archive-benchmark-");

    /// <summary>
    /// Each turn has a new cluster of three nodes, because the rate falls as a store ages. Each call changes 200 bytes of a state of 2 KB.
    /// </summary>
    public async Task CompareAsync(TimeSpan duration)
    {
        await MeasureAsync(archive: "warm-up", duration);
        Console.WriteLine("| calls/s without | with | µs of CPU a call, without | with | 99.9% within, ms, without | with | archived bytes a call |");
        List<double> ratios = [];
        for (int round = 0; round < Rounds; round++)
        {
            bool isFirst = round % 2 == 0;
            Turn first = await MeasureAsync(isFirst ? $"archive-{round}" : null, duration);
            Turn second = await MeasureAsync(isFirst ? null : $"archive-{round}", duration);
            (Turn with, Turn without) = isFirst ? (first, second) : (second, first);
            ratios.Add(with.Rate / without.Rate);
            Console.WriteLine(
                $"| {without.Rate:F0} | {with.Rate:F0} | {without.CpuUs:F0} | {with.CpuUs:F0} | {without.SlowMs:F0} | {with.SlowMs:F0} "
                + $"| {with.ArchivedBytes} |");
        }

        Console.WriteLine($"geometric mean of the rates' ratios: {Math.Exp(ratios.Average(Math.Log)):F2}");
    }

    /// <summary>Restores one node twice: by replaying the calls that made the entities, and then from the base of that restored node.</summary>
    public async Task RestoreAsync(int count)
    {
        using (IHost first = await StartNodeAsync("first", restoreFrom: null))
        {
            EntityClient entities = EntitiesOf(first);
            await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 1024 }, async (number, cancellation) =>
                await entities.Get<Account>($"{number}").AskAsync(new Annotate(HasProfile: false), cancellation: cancellation));
            await Task.Delay(Settling);
            await first.StopAsync();
        }

        foreach ((string source, string name, string how) in ((string, string, string)[])[("first", "second", "log"), ("second", "third", "base")])
        {
            var elapsed = Stopwatch.StartNew();
            using IHost node = await StartNodeAsync(name, source);
            EntityClient entities = EntitiesOf(node);
            await Task.WhenAll(Enumerable.Range(0, 100).Select(number => entities.States<AccountState>().GetAsync($"{number}")));
            double seconds = elapsed.Elapsed.TotalSeconds;
            long found = await CountAsync(entities.States<AccountState>());
            Console.WriteLine($"{found} of {count} entities from {BytesIn(source) >> 20} MiB of {how} serve after {seconds:F0} s");
            while (!Directory.Exists(Path.Combine(PathOf(name), "bases")))
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }

            await node.StopAsync();
        }
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private static async Task<long> CountAsync(EntityStates<AccountState> states)
    {
        long count = 0;
        for (string? next = ""; next is not null;)
        {
            (IReadOnlyDictionary<string, AccountState> page, next) = await states.ListAsync("", next, limit: 1000);
            count += page.Count;
        }

        return count;
    }

    private static EntityClient EntitiesOf(IHost node) =>
        node.Services.GetRequiredService<ActorSystem>().GetActorPhysics().Entities.WithTimeout(Patience);

    private static Task<TestCluster> StartClusterAsync(string archive) => TestCluster.StartAsync(new TestClusterOptions
    {
        Nodes = 3,
        Machines = (_, machines) => machines.AddEntity<Account>("account"),
        Config = $$"""
            actorphysics {
              groups = [ { id = 1, name = config, machine = config, members = [1, 2, 3] } ]
              config.group = 1
              persistence.journal = "actorphysics.wal"
              spaces = [ { name = entities, machine = entities, storage = disk, shards = 4, replicas = 3 } ]
              archive.address = {{archive}}
            }
            """,
    });

    private static async Task<ConcurrentBag<double>> LoadAsync(TestCluster cluster, TimeSpan duration)
    {
        EntityClient[] entities = [.. cluster.Running.Select(node => cluster[node].GetActorPhysics().Entities.WithTimeout(Patience))];
        await entities[0].Get<Account>("0").AskAsync(new Annotate(HasProfile: true));
        ConcurrentBag<double> latencies = [];
        var elapsed = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
        {
            for (TimeSpan began; (began = elapsed.Elapsed) < duration; latencies.Add((elapsed.Elapsed - began).TotalMilliseconds))
            {
                await entities[client % entities.Length].Get<Account>($"{Random.Shared.Next(Accounts)}").AskAsync(new Annotate(HasProfile: true));
            }
        }));
        return latencies;
    }

    /// <summary>The load begins before the measurement, so that the archive has work during all of it.</summary>
    private async Task<Turn> MeasureAsync(string? archive, TimeSpan duration)
    {
        await using TestCluster cluster = await StartClusterAsync(archive is null ? "null" : JsonSerializer.Serialize(PathOf(archive)));
        await LoadAsync(cluster, Settling / 2);
        long stored = BytesIn(archive ?? "none");
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        ConcurrentBag<double> latencies = await LoadAsync(cluster, duration);
        return new Turn(
            latencies.Count / duration.TotalSeconds,
            (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / latencies.Count,
            latencies.OrderDescending().ElementAt(latencies.Count / 1000),
            (BytesIn(archive ?? "none") - stored) / latencies.Count);
    }

    private async Task<IHost> StartNodeAsync(string name, string? restoreFrom)
    {
        var options = new ActorPhysicsOptions
        {
            Journal = PhysicsJournalKind.Wal,
            WalDirectory = PathOf($"{name}-log"),
            Archive = PathOf(name),
            RestoreFrom = restoreFrom is null ? null : PathOf(restoreFrom),
            RestoreTo = restoreFrom is null ? null : "latest",
        };
        options.AddEntity<Account>("account");
        IHost node = new HostBuilder().ConfigureServices(services => services.AddAkka("bank", akka => akka
            .ConfigureLoggers(logging => logging.LogLevel = global::Akka.Event.LogLevel.WarningLevel)
            .WithActorPhysics(options))).Build();
        await node.StartAsync();
        return node;
    }

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private long BytesIn(string archive) =>
        Directory.CreateDirectory(PathOf(archive)).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);

    private sealed record Turn(double Rate, double CpuUs, double SlowMs, long ArchivedBytes);

    private sealed record Annotate(bool HasProfile);

    private sealed class AccountState
    {
        public string Profile { get; set; } = "";
        public string Note { get; set; } = "";
    }

    private sealed class Account : Entity<AccountState>
    {
        public void Handle(Annotate annotate)
        {
            State.Note = Random.Shared.GetHexString(200);
            if (annotate.HasProfile && State.Profile.Length == 0)
            {
                State.Profile = Random.Shared.GetHexString(1800);
            }
        }
    }
}
