using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using ActorPhysics.Samples.Orders;
using ActorPhysics.Testing;

if (args is ["node", var node, var json])
{
    await Shop.RunAsync(int.Parse(node, CultureInfo.InvariantCulture), JsonSerializer.Deserialize<ShopSettings>(json)!);
    return 0;
}

var orders = new Option<int>("--orders") { Description = "How many orders take commands.", DefaultValueFactory = _ => 1000 };
var split = new Option<bool>("--split") { Description = "Split the Akka cluster so that both sides run every order, instead of killing a process." };
var command = new RootCommand("Persistent actors under Cluster Sharding on three processes, with a failure and an audit.") { orders, split };
command.SetAction((parsed, cancellation) => RunAsync(parsed.GetValue(orders), parsed.GetValue(split), cancellation));
return await command.Parse(args).InvokeAsync();

static async Task<int> RunAsync(int orders, bool splits, CancellationToken cancellation)
{
    if (orders is < 1 or > 100_000)
    {
        Console.Error.WriteLine("--orders must be from 1 to 100000.");
        return 2;
    }

    string[] addresses = [.. LoopbackPorts.Find(2 * Shop.Nodes).Select(port => $"127.0.0.1:{port}")];
    var settings = new ShopSettings(Directory.CreateTempSubdirectory("orders-").FullName, addresses[..Shop.Nodes], addresses[Shop.Nodes..], orders, splits);
    ShopProcess[] shops = [.. Enumerable.Range(1, Shop.Nodes).Select(node => new ShopProcess(node, settings))];
    bool passed = false;
    try
    {
        Console.WriteLine($"Starting three processes with {orders} orders under Cluster Sharding.");
        await ServeEveryOrderAsync(shops, orders, cancellation);
        if (splits)
        {
            Console.WriteLine("Splitting the cluster: process 1 against 2 and 3. Both sides still reach the journal.");
            Array.ForEach(shops, shop => shop.Split());
            await UntilAsync(shops, () => shops.All(shop => shop.HasSplit), cancellation);
            await ServeEveryOrderAsync(shops, orders, cancellation);
            await UntilAsync(shops, () => shops.Any(shop => shop.FencedWrites > 0), cancellation);
            Console.WriteLine($"The journal refused {shops.Sum(shop => shop.FencedWrites)} writes of superseded actors.");
        }
        else
        {
            Console.WriteLine("Killing process 1, with its orders, its replica and the shard coordinator.");
            shops[0].Kill();
            await ServeEveryOrderAsync(shops[1..], orders, cancellation);
        }

        passed = await Audit.RunAsync(settings, [.. shops.SelectMany(shop => shop.Acknowledged)]);
    }
    catch (Exception stopped) when (stopped is TimeoutException or OperationCanceledException)
    {
        Console.Error.WriteLine(stopped.Message);
    }
    finally
    {
        Array.ForEach(shops, shop => shop.Dispose());
    }

    if (!passed)
    {
        Console.Error.WriteLine($"The data and logs are in {settings.Folder}.");
        return 1;
    }

    Directory.Delete(settings.Folder, recursive: true);
    return 0;
}

// Waits until every order has acknowledged another item to the customers of each process.
static async Task ServeEveryOrderAsync(ShopProcess[] shops, int orders, CancellationToken cancellation)
{
    int[] before = [.. shops.Select(shop => shop.Acknowledged.Count)];
    await UntilAsync(shops, () => shops.Index().All(each => each.Item.Acknowledged.Skip(before[each.Index]).DistinctBy(item => item.Order).Count() == orders), cancellation);
    Console.WriteLine($"Every order has taken items from {shops.Length} processes: {shops.Sum(shop => shop.Acknowledged.Count) - before.Sum()} acknowledged.");
}

static async Task UntilAsync(ShopProcess[] shops, Func<bool> condition, CancellationToken cancellation)
{
    for (var waited = Stopwatch.StartNew(); !condition(); await Task.Delay(200, cancellation))
    {
        if (waited.Elapsed > TimeSpan.FromMinutes(5) || shops.Any(shop => shop.HasExited))
        {
            throw new TimeoutException("A process has ended, or the orders were not served within five minutes.");
        }
    }
}
