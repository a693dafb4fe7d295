using System.Collections.Concurrent;
using ActorPhysics.Samples.Reservations;
using Microsoft.Extensions.Logging;

if (args is [var first, ..] && first.StartsWith("--urls=", StringComparison.Ordinal))
{
    await DemoNode.RunAsync(args);
    return 0;
}

if (args is not ([] or ["--keep"]))
{
    Console.Error.WriteLine("The only option is --keep, which leaves the nodes running after the audit.");
    return 2;
}

// The card processor, which charges once for each idempotency key. It declines with 402, a refusal that is certain even after a failover.
var charges = new ConcurrentDictionary<string, Charge>(StringComparer.Ordinal);
WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = ["--urls=http://127.0.0.1:0"], ContentRootPath = AppContext.BaseDirectory });
builder.Logging.ClearProviders();
await using WebApplication cards = builder.Build();
cards.MapPost("/", (Charge charge, HttpRequest request) => charge.Card == "expired"
    ? Results.Json("The card has expired.", statusCode: StatusCodes.Status402PaymentRequired)
    : Results.Ok($"paid for {charges.GetOrAdd(request.Headers["Idempotency-Key"]!, charge).Seat}"));
await cards.StartAsync();

string folder = Directory.CreateTempSubdirectory("reservations-").FullName;
using var ending = CancellationTokenSource.CreateLinkedTokenSource(cards.Lifetime.ApplicationStopping);
ending.CancelAfter(TimeSpan.FromMinutes(10));
bool passed = false;
try
{
    using var theatre = new Theatre(folder, cards.Urls.Single(), ending.Token);
    var sale = new Sale(theatre);
    Array.ForEach([1, 2, 3], node => theatre.Start(node));
    Console.WriteLine($"Starting three processes. Follow the seats at {theatre.UrlOf(2)}");
    await sale.OpenAsync();
    foreach ((int node, string build, int sold) in ((int, string, int)[])[(1, "Reservations", 40), (3, "NextBuild", 80)])
    {
        Task selling = sale.SellUntilAsync(sold);
        await theatre.UntilAsync(() => Task.FromResult(sale.Sold >= sold - 30 || selling.IsCompleted));
        Console.WriteLine($"{sale.Sold} seats are sold. Killing node {node}, and starting it again as {build}.");
        theatre.Kill(node);
        theatre.Start(node, build);
        await Task.WhenAll(selling, theatre.GetAsync("/shows/hamlet", node));
    }

    await sale.SellUntilAsync(100);
    passed = await sale.AuditAsync(charges.Select(each => each.Value), newNode: 3);
    if (args is ["--keep"])
    {
        Console.WriteLine("Press Ctrl+C to stop.");
        await Task.Delay(Timeout.Infinite, cards.Lifetime.ApplicationStopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
catch (Exception stopped) when (stopped is OperationCanceledException or HttpRequestException)
{
    Console.Error.WriteLine(stopped.Message);
}

if (!passed)
{
    Console.Error.WriteLine($"The data and logs are in {folder}.");
    return 1;
}

Directory.Delete(folder, recursive: true);
return 0;
