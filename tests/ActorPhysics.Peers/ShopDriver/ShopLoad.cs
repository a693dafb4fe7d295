using System.Diagnostics;
using System.Net;
using System.Text.Json;
using ActorPhysics.Peers.Shop;

namespace ActorPhysics.Peers.ShopDriver;

/// <summary>Loads a shop on three web servers, runs closed loops, and checks it. Prints a JSON line for each.</summary>
internal sealed class ShopLoad(HttpClient http, int warehouses)
{
    private const int FirstPort = 5101, MostRepeats = 600;

    private readonly List<Answered> _told = [];

    public static async Task<int> RunAsync(int warehouses, int warmup, int seconds, IEnumerable<int> clients)
    {
        using var http = new HttpClient { Timeout = TimeSpan.FromMinutes(10) };
        var load = new ShopLoad(http, warehouses);
        await load.FillAsync();
        await load.MixAsync(clients: 6, warmup);
        foreach (int count in clients)
        {
            Print(await load.MixAsync(count, seconds));
        }

        Tables all = (await http.GetFromJsonAsync<Tables>(UrlOf(0, "dump")))!;
        string[] broken = [.. ShopCheck.BrokenIn(all, warehouses, load._told)];
        await Console.Error.WriteLineAsync(broken is [] ? "the rows add up" : $"broken: {string.Join("; ", broken)}");
        return broken is [] ? 0 : 1;
    }

    private static Uri UrlOf(int node, string route) => new($"http://127.0.0.1:{FirstPort + (node % 3)}/{route}");

    private static void Print(object line) => Console.WriteLine(JsonSerializer.Serialize(line));

    private async Task FillAsync()
    {
        var clock = Stopwatch.StartNew();
        int rows = 0;
        foreach (Tables some in new ShopData(warehouses, new Random(1)).Rows())
        {
            await CallAsync(0, "load", some);
            rows += some.Warehouses.Count + some.Districts.Count + some.Customers.Count + some.History.Count
                + some.Items.Count + some.Stocks.Count + some.Orders.Count;
        }

        Print(new { operation = "rows loaded", perSecond = rows / clock.Elapsed.TotalSeconds });
        await CallAsync(0, "loaded", new Tables());
    }

    private async Task<object> MixAsync(int clients, int seconds)
    {
        var clock = Stopwatch.StartNew();
        Answered[] done = [.. (await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            var data = new ShopData(warehouses, new Random());
            List<Answered> own = [];
            while (clock.Elapsed.TotalSeconds < seconds)
            {
                (string route, object body) = data.Next((client % warehouses) + 1);
                own.Add(await CallAsync(client, route, body));
            }

            return own;
        }))).SelectMany(own => own).OrderBy(each => each.Took)];
        _told.AddRange(done);
        return new
        {
            operation = $"transactions, clients: {clients}",
            perSecond = done.Length / clock.Elapsed.TotalSeconds,
            p99Ms = done[done.Length * 99 / 100].Took.TotalMilliseconds,
            repeats = done.Sum(each => each.Repeats),
        };
    }

    // Repeats a request under its key, at the next node, until its outcome is known.
    private async Task<Answered> CallAsync(int node, string route, object body)
    {
        long began = Stopwatch.GetTimestamp();
        string? key = body is NewOrder or Payment or Delivery ? Guid.NewGuid().ToString() : null;
        bool isBad = body is NewOrder { Lines: [.., { Item: > ShopData.Items }] };
        for (int repeats = 0; repeats < MostRepeats; repeats++)
        {
            using HttpResponseMessage? response = await SendAsync(UrlOf(node + repeats, route), body, key);
            if (response is null || response.StatusCode >= HttpStatusCode.InternalServerError)
            {
                await Task.Delay(100);
                continue;
            }

            if (response.StatusCode != (isBad ? HttpStatusCode.Conflict : HttpStatusCode.OK))
            {
                string text = await response.Content.ReadAsStringAsync();
                throw new InvalidOperationException($"{route} was answered with {response.StatusCode}: {text}");
            }

            Delivered? delivered = body is Delivery ? await response.Content.ReadFromJsonAsync<Delivered>() : null;
            return new Answered(body, delivered?.Orders ?? (isBad ? 0 : 1), repeats, Stopwatch.GetElapsedTime(began));
        }

        throw new TimeoutException($"{route} has no outcome.");
    }

    private async Task<HttpResponseMessage?> SendAsync(Uri url, object body, string? key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = JsonContent.Create(body) };
        if (key is not null)
        {
            request.Headers.Add("Idempotency-Key", key);
        }

        try
        {
            return await http.SendAsync(request);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }
}
