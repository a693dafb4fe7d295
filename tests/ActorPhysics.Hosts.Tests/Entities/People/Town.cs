using System.Collections.Concurrent;
using System.Globalization;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.People;

/// <summary>A cluster of <see cref="Person"/>s on the write-ahead log, with a card provider that hangs until it is opened.</summary>
internal sealed class Town : IAsyncDisposable
{
    private const string SmallLog = "{ segment-bytes = 16 MiB, disk-reserve-bytes = 0 }";
    private const string Retries = "effects { min-backoff = 10 ms, max-backoff = 500 ms, max-attempts = 100000, timeout = 5 m }";

    private readonly TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _nodes;

    private Town(Host host, int nodes, string settings)
    {
        _nodes = nodes;
        string log = host == Host.Akka ? $"wal {SmallLog}" : $"journal {SmallLog}";
        Cluster = new HostCluster(host, nodes, $"{log}\n{Retries}\n{settings}")
        {
            Machines = (_, machines) => Register(machines),
            Effects = (_, effects) => effects
                .AddService<Mail>("mail", (mail, _, _) => throw new RefusedException($"no such address: {mail.Text}"))
                .AddService<Pay, string>("cards", PayAsync),
        };
    }

    /// <summary><c>ACTORPHYSICS_SEED</c> chooses other cases.</summary>
    public static int Seed { get; } = int.Parse(Environment.GetEnvironmentVariable("ACTORPHYSICS_SEED") ?? "1", CultureInfo.InvariantCulture);

    public HostCluster Cluster { get; }

    public EntityClient Entities => Cluster.EntitiesOf(1);

    public ConcurrentQueue<(string Card, string Key)> Payments { get; } = [];

    public static void Register(StateMachineRegistry machines) => machines.AddEntity<Person>("person");

    public static async Task<Town> StartAsync(Host host, int nodes = 1, string settings = "", bool awaitsVersion = true)
    {
        var town = new Town(host, nodes, settings);
        await town.Cluster.StartAsync();
        await (awaitsVersion ? town.Cluster.UntilEntitiesAreCurrentAsync() : Task.CompletedTask);
        return town;
    }

    public void OpenProvider() => _open.TrySetResult();

    public Task<string> KeepAsync(string id, Place place, string text) => Entities.Get<Person>(id).AskAsync(new Keep(place, text));

    public Task ForgetAsync(string id, bool cancelsCalls = false) => Entities.Get<Person>(id).AskAsync(new Forget(cancelsCalls));

    public async Task<string?> NameOfAsync(string id) => (await Entities.States<PersonState>().GetAsync(id))?.Name;

    public Task UntilDeliveredAsync() => HostCluster.UntilAsync(() => Cluster.OnCoreAsync(1, core =>
    {
        core.Loops?.Pause();
        return core.Replicas.Actors.All(replica => replica.Engine.State.Queues.AreEmpty);
    }));

    /// <summary>The files of all nodes that have the text.</summary>
    public string[] FilesWith(string text) =>
        [.. Enumerable.Range(1, _nodes).SelectMany(node => FileSearch.Find(Cluster.DataOf(node), text))];

    /// <summary>Takes a backup, and returns the path of its export.</summary>
    public async Task<string> ExportAsync(string prefix = "")
    {
        string backup = Path.Combine(Cluster.Folder, $"{Guid.NewGuid()}");
        await Cluster.SucceedsAsync("backup", backup);
        string lines = await Cluster.SucceedsAsync("entities", "export", "person", "--prefix", prefix, "--backup", backup);
        await File.WriteAllTextAsync(backup + ".jsonl", lines);
        return backup + ".jsonl";
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();

    private async Task<string> PayAsync(Pay pay, string key, CancellationToken cancellation)
    {
        await _open.Task.WaitAsync(cancellation);
        Payments.Enqueue((pay.Card, key));
        return $"receipt for {pay.Card}";
    }
}
