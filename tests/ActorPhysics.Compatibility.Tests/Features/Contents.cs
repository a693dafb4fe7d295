using System.Text;
using ActorPhysics.Akka.Leases;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using Akka.Actor;
using Akka.Coordination;

namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>What a <see cref="FeatureSet"/> holds. Each part has enough writes for a snapshot and a log after it.</summary>
internal static class Contents
{
    public const int Writes = 45;
    public const string CausalSpace = "carts";

    public const string Settings = """
        actorphysics {
          config.group = 2
          groups = [
            { id = 1, name = main, machine = kv, storage = disk }
            { id = 2, name = config, machine = config }
            { id = 3, name = ledger, machine = escrow }
            { id = 4, name = leases, machine = kv }
          ]
          spaces = [
            { name = merged, shards = 2 }
            { name = split-on-disk, storage = disk }
            { name = ordered, sharding = ordered, replicas = 2, witnesses = 1 }
            { name = pair, authority = assigned, replicas = 2 }
            { name = two-in-sync, authority = assigned, min-in-sync = 2 }
            { name = events, machine = stream }
            { name = events-on-disk, machine = stream, storage = disk }
            { name = carts, mode = causal }
          ]
        }
        """;

    public static GroupId MainGroup { get; } = new(1);

    public static IReadOnlyList<string> KvSpaces { get; } = ["merged", "split-on-disk", "ordered", "pair", "two-in-sync"];

    public static IReadOnlyList<string> StreamSpaces { get; } = ["events", "events-on-disk"];

    public static string KeyOf(int number) => $"key-{number:00}";

    public static EscrowClient SeatsOf(ActorPhysicsClient client) => new(client, ledger: new GroupId(3), CausalSpace, "seats", holder: new NodeId(2)) { Reserve = 20 };

    public static PhysicsLease LeaseOf(ActorSystem system, string name, string owner) => (PhysicsLease)LeaseProvider.Get(system).GetLease(name, PhysicsLease.ConfigPath, owner);

    /// <summary>Fills the one group that every data set has.</summary>
    public static async Task WriteMainGroupAsync(ActorPhysicsClient client)
    {
        var main = new KvClient(client, MainGroup);
        for (int number = 1; number <= Writes; number++)
        {
            await main.PutAsync(KeyOf(number), Encoding.UTF8.GetBytes($"main {number}"));
        }

        await main.DeleteAsync(KeyOf(1));
    }

    public static async Task WriteAsync(FeatureCluster cluster)
    {
        ActorPhysicsClient client = cluster.Client;
        await WriteMainGroupAsync(client);
        await Task.WhenAll([.. KvSpaces.Select(space => WriteKeysAsync(client, space)), .. StreamSpaces.Select(space => WriteStreamAsync(client, space)), WriteCausalAsync(client)]);

        var control = new ControlClient(client);
        Require((await control.SplitIntoAsync("split-on-disk", 2, timeout: FeatureCluster.Timeout)).IsSo, "the split");
        Require((await control.MergeIntoAsync("merged", 1, timeout: FeatureCluster.Timeout)).IsSo, "the merge");

        for (int total = 100 - Writes; total <= 100; total++)
        {
            await SeatsOf(client).SupplyAsync(total);
        }

        Require(await SeatsOf(client).SpendAsync("order-1", units: 7) == SpendOutcome.Spent, "the sale");

        await using var cart = new PersistentCart(cluster);
        await cart.AddAsync("milk", "eggs", "tea", "rice");
        if (cluster.Actors is { } system)
        {
            PhysicsLease released = LeaseOf(system, "released", "writer");
            Require(await released.Acquire() && await released.Release() && await released.Acquire() && await released.Release(), "the released lease");
            Require(await LeaseOf(system, "held", "writer").Acquire(), "the held lease");
        }
    }

    private static async Task WriteKeysAsync(ActorPhysicsClient client, string name)
    {
        var space = new KvSpaceClient(client, name);
        await OnceCreatedAsync(() => space.GetAsync(KeyOf(1)).AsTask());
        for (int number = 1; number <= Writes; number++)
        {
            await space.PutAsync(KeyOf(number), Encoding.UTF8.GetBytes($"{name} {number}"));
        }

        await space.DeleteAsync(KeyOf(1));
    }

    private static async Task WriteStreamAsync(ActorPhysicsClient client, string name)
    {
        var streams = new StreamClient(client, name);
        await OnceCreatedAsync(() => streams.FeedEndAsync());
        for (int number = 1; number <= Writes; number++)
        {
            await streams.AppendAsync("clicks", [new NewEvent(Encoding.UTF8.GetBytes($"click {number}")) { Tags = number % 20 == 0 ? ["round"] : [] }]);
        }

        await (await streams.OpenConsumerAsync("clicks", "billing")).CommitAsync(30);
        await streams.DeleteThroughAsync("clicks", 5);
        await streams.PutBlobAsync("clicks", "note", "a blob"u8.ToArray());
    }

    private static async Task WriteCausalAsync(ActorPhysicsClient client)
    {
        CausalSpaceClient[] replicas = [.. Enumerable.Range(1, 3).Select(node => new CausalSpaceClient(client, CausalSpace) { Node = new NodeId((ulong)node) })];
        await Task.WhenAll(replicas.Select(replica => OnceCreatedAsync(() => replica.ReadAsync(new CrdtQuery("ada")).AsTask())));
        CrdtUpdate[] updates =
        [
            CrdtUpdate.Add("ada", "milk").In("items"), CrdtUpdate.Add("ada", "eggs").In("items"), CrdtUpdate.Remove("ada", "milk").In("items"),
            CrdtUpdate.Put("ada", "Ada").In("name"), CrdtUpdate.Assign("ada", "London").In("city"), CrdtUpdate.Enable("ada").In("open"),
            CrdtUpdate.Include("ada", "gift").In("labels"), CrdtUpdate.Grow("ada", 3).In("visits"), CrdtUpdate.Decrement("likes", 5),

            // A replica writes a checkpoint after 4 MiB.
            .. Enumerable.Repeat(CrdtUpdate.Put("padding", new byte[40 * 1024]), 104), CrdtUpdate.Delete("padding"),
            .. Enumerable.Repeat(CrdtUpdate.Increment("likes"), Writes),
        ];
        foreach ((int index, CrdtUpdate update) in updates.Index())
        {
            await replicas[index % replicas.Length].UpdateAsync(update, replicas.Length);
        }
    }

    /// <summary>Repeats a read until the config group has created its space.</summary>
    private static async Task OnceCreatedAsync(Func<Task> read)
    {
        using var deadline = new CancellationTokenSource(FeatureCluster.Timeout);
        while (true)
        {
            try
            {
                await read();
                return;
            }
            catch (RequestException) when (!deadline.IsCancellationRequested)
            {
                await Task.Delay(100, CancellationToken.None);
            }
        }
    }

    private static void Require(bool succeeded, string what)
    {
        if (!succeeded)
        {
            throw new InvalidOperationException($"{what} failed");
        }
    }
}
