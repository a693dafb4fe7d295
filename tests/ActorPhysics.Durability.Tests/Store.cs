using System.Data.Common;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Receivers;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Durability.Tests;

/// <param name="Padding">Fills the log.</param>
public sealed record Item(int Number, string Padding);

/// <summary>Remembers the numbers that it was sent.</summary>
public sealed class NumberList : StateMachine<Item, int, int, int[]>
{
    private int[] _numbers = [];

    public override int Apply(in ApplyContext context, Item command) => (_numbers = [.. _numbers, command.Number]).Length;

    public override int[] Query(int query) => _numbers;

    public override IStateCapture Capture() => StateCapture.Json(_numbers);

    public override void Restore(Stream snapshot) => _numbers = StateCapture.ReadJson<int[]>(snapshot);
}

/// <summary>The same in a store.</summary>
public sealed class StoredNumberList(StateStore store) : StateMachine<Item, int, int, int[]>
{
    public override int Apply(in ApplyContext context, Item command)
    {
        store.Put(BitConverter.GetBytes(store.Count), BitConverter.GetBytes(command.Number));
        return (int)store.Count;
    }

    public override int[] Query(int query)
    {
        var numbers = new List<int>();
        for (StoreCursor cursor = store.Scan(default); cursor.MoveNext();)
        {
            numbers.Add(BitConverter.ToInt32(cursor.Value));
        }

        return [.. numbers];
    }

    public override IStateCapture Capture() => store.Capture();

    public override void Restore(Stream snapshot) => store.Restore(snapshot);
}

/// <summary>Something that acknowledges durable writes. Groups have one voter, so that no peer can hide a loss.</summary>
internal sealed record Store(Func<Item, TimeSpan, Task> WriteAsync, Func<Task<int[]>> ReadAsync, Func<Task> CloseAsync) : IAsyncDisposable
{
    /// <summary>Follows <c>akka</c> or <c>write-ahead</c> in a kind.</summary>
    public const string OnDisk = " on disk";

    private const string DiskMachine = "stored-numbers, storage = disk";

    public static TimeSpan Patience => TimeSpan.FromSeconds(60);

    /// <summary>Fails when a standalone node stops itself.</summary>
    public Task? Completion { get; init; }

    /// <param name="kind"><c>akka</c>, <c>akka-wal</c>, <c>akka-two-files</c>, <c>receiver</c>, or the journal kind of a standalone node.</param>
    public static Task<Store> OpenAsync(string kind, string folder) => kind switch
    {
        "akka" => OpenAkkaAsync(DatabaseIn(folder), DatabaseIn(folder)),
        "akka-wal" => OpenAkkaAsync(DatabaseIn(folder), DatabaseIn(folder), plugin: "wal"),
        "akka-two-files" => OpenAkkaAsync(DatabaseIn(folder), DatabaseIn(Path.Combine(folder, "snapshots"))),
        "akka" + OnDisk => OpenAkkaAsync(DatabaseIn(folder), DatabaseIn(folder), DiskMachine),
        "write-ahead" + OnDisk => OpenNodeAsync("write-ahead", folder, DiskMachine),
        "receiver" => OpenReceiverAsync(DatabaseIn(folder)),
        _ => OpenNodeAsync(kind, folder),
    };

    public async ValueTask DisposeAsync() => await CloseAsync();

    private static async Task<Store> OpenNodeAsync(string journal, string folder, string machine = "numbers")
    {
        int port = LoopbackPorts.Find(1)[0];
        var options = NodeOptions.FromText($$"""
            {{CommonSettings(port, machine)}}
            actorphysics.node.data-dir = {{Quoted.Hocon(folder)}}
            actorphysics.journal { kind = {{journal}}, segment-bytes = 8 MiB, disk-reserve-bytes = 0 B }
            """);
        var machines = StateMachineRegistry.WithBuiltIns();
        Register(machines);
        var node = new Node(options, machines, NullLoggerFactory.Instance);
        await node.StartAsync();
        var client = await ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [new NodeAddress("127.0.0.1", port)],
            RequestTimeout = Patience,
            ConnectTimeout = Patience,
        });
        var list = new MachineClient<Item, int, int, int[]>(client, new GroupId(1));
        return new Store(async (item, timeout) => await list.ApplyAsync(item, timeout), async () => (await list.QueryAsync(0)).Result, async () =>
        {
            await client.DisposeAsync();
            await node.DisposeAsync();
        })
        {
            Completion = node.Completion,
        };
    }

    private static async Task<Store> OpenAkkaAsync(string database, string snapshots, string machine = "numbers", string plugin = "journal")
    {
        int port = LoopbackPorts.Find(1)[0];
        Config config = ConfigurationFactory.ParseString($$"""
            {{CommonSettings(port, machine)}}
            actorphysics.node.restart-pause = 100 ms
            actorphysics.journal { connection-string = {{Quoted.HoconDataSource(database)}}, circuit-breaker.reset-timeout = 100 ms }
            actorphysics.snapshot-store { connection-string = {{Quoted.HoconDataSource(snapshots)}}, circuit-breaker.reset-timeout = 100 ms }
            actorphysics.persistence.journal = "actorphysics.{{plugin}}"
            actorphysics.wal { segment-bytes = 8 MiB, disk-reserve-bytes = 0 }
            akka.loglevel = OFF
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            """);
        var system = ActorSystem.Create("faults", BootstrapSetup.Create().WithConfig(config).WithActorPhysics(Register));
        await system.GetActorPhysics().Started;
        var list = await system.GetActorPhysics().MachineAsync<Item, int, int, int[]>("main");
        return new Store((item, timeout) => list.ApplyAsync(item, timeout), async () => (await list.QueryAsync(0, patience: Patience)).Result, system.Terminate);
    }

    private static async Task<Store> OpenReceiverAsync(string database)
    {
        var store = new SqliteReceiptStore(database);
        await store.PrepareAsync(default);
        var receiver = new FencedReceiver(store, new ReceiverOptions { RequireCertificate = false });
        return new Store(ReceiveAsync, ReadKeysAsync, () =>
        {
            store.Dispose();
            return Task.CompletedTask;
        });

        Task ReceiveAsync(Item item, TimeSpan timeout) => receiver.ReceiveAsync(
            new IncomingEffect("", $"{item.Number}", Token: null, new LogTime(1), Body: default),
            (_, _) => Task.FromResult(new EffectAnswer(200, "", new byte[item.Padding.Length])));

        async Task<int[]> ReadKeysAsync()
        {
            await using IReceiptTransaction transaction = await store.BeginAsync("", "", default);
            await using DbCommand command = transaction.Connection.CreateCommand();
            command.CommandText = "SELECT CAST(effect_key AS INTEGER) FROM effect_answers";
            await using DbDataReader rows = await command.ExecuteReaderAsync();
            return [.. rows.Cast<DbDataRecord>().Select(row => (int)row.GetInt64(0))];
        }
    }

    private static void Register(StateMachineRegistry machines) => machines.Add("numbers", () => new NumberList()).AddOnStore("stored-numbers", store => new StoredNumberList(store));

    private static string CommonSettings(int port, string machine) => $$"""
        actorphysics {
          cluster.nodes = [ { id = 1, name = one, address = "127.0.0.1:{{port}}" } ]
          groups = [ { id = 1, name = main, machine = {{machine}}, members = [1] } ]
          snapshots.every-entries = 5
          protocol.lease.enabled = false
        }
        """;

    private static string DatabaseIn(string folder) => Path.Combine(Directory.CreateDirectory(folder).FullName, "store.db");
}
