using System.Collections.Concurrent;
using System.Diagnostics;
using ActorPhysics.Client.Escrow;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Tickets;

/// <summary>Plays the customers and the faults, and audits the sites against the customers' tickets.</summary>
internal sealed class Sale(int seats, CancellationToken cancellation) : IDisposable
{
    private const int CustomersPerSite = 16;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-tickets-");
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<SiteProcess> _sites = [];

    /// <summary>The orders that a site has acknowledged.</summary>
    private readonly ConcurrentQueue<string> _tickets = [];

    /// <summary>The orders that the killed site did not answer.</summary>
    private readonly ConcurrentQueue<string> _inDoubt = [];
    private readonly List<(bool Holds, string Text)> _findings = [];
    private int _lastOrder;
    private bool _hasPassed;

    public async Task<bool> RunAsync()
    {
        Say($"Starting three Akka.NET nodes to sell {seats:N0} seats.");
        int[] ports = LoopbackPorts.Find(3);
        _sites.AddRange(Enumerable.Range(1, 3).Select(node => new SiteProcess(new SiteSettings(node, ports, _folder.FullName, seats), cancellation)));
        await AskAllAsync<EscrowPool>(Verb.Open);
        await AskAllAsync<EscrowAccount>(Verb.TopUp);
        Say($"Connected: the sites sold {List(await Task.WhenAll(_sites.Select(site => SellAsync(site, seats * 12 / 100))))}, topping up as they went.");

        await SellCutApartAsync();
        await SellThroughCrashAsync();
        await AuditAsync();

        Console.WriteLine("\nAudit");
        _findings.ForEach(finding => Console.WriteLine($"  {(finding.Holds ? "ok    " : "FAILED")} {finding.Text}"));
        _hasPassed = _findings.TrueForAll(finding => finding.Holds);
        Console.WriteLine(_hasPassed ? "The audit passed." : "The audit FAILED.");
        return _hasPassed;
    }

    public void Dispose()
    {
        _sites.ForEach(site => site.Dispose());
        if (_hasPassed)
        {
            _folder.Delete(recursive: true);
        }
        else
        {
            Console.Error.WriteLine($"The sites' databases and logs are in {_folder.FullName}");
        }
    }

    private static string List(IEnumerable<long> numbers) => string.Join(" + ", numbers.Select(number => $"{number:N0}"));

    private async Task SellCutApartAsync()
    {
        long[] held = [.. (await AskAllAsync<EscrowAccount>(Verb.TopUp)).Select(account => account.Held)];
        await AskAllAsync<bool>(Verb.CutFrom, 1, 2, 3);
        Say($"Cut apart: no site reaches another. They hold {List(held)} rights.");
        long[] sold = await Task.WhenAll(_sites.Select(site => SellAsync(site, isCutOff: true)));
        Say($"Alone, they sold {List(sold)}, and then turned customers away.");
        _findings.Add((held.All(rights => rights > 0) && sold.SequenceEqual(held), $"while cut apart, every site sold exactly the rights that it held: {List(sold)}"));
        await AskAllAsync<bool>(Verb.CutFrom);
        Say($"Healed: they topped up to {List((await AskAllAsync<EscrowAccount>(Verb.TopUp)).Select(account => account.Held))} rights.");
    }

    private async Task SellThroughCrashAsync()
    {
        await _sites[2].AskAsync<bool>(Verb.CutFrom, nodes: [1, 2]);
        long unseen = await SellAsync(_sites[2], isCutOff: true, killAfter: seats / 25);
        Say($"Site 3 was cut off and killed while selling: {unseen:N0} sales are on its disk only, and {_inDoubt.Count} orders have no answer.");

        long[] sold = await Task.WhenAll(_sites.Take(2).Select(site => SellAsync(site)));
        await Task.WhenAll(_sites.Take(2).Select(site => site.AskAsync<EscrowAccount>(Verb.TopUp)));
        EscrowPool pool = await _sites[0].AskAsync<EscrowPool>(Verb.ReadLedger);
        Say($"Sites 1 and 2 sold {List(sold)}. The last {pool.Held:N0} rights are frozen, because only site 3 knows how many it used.");

        _sites[2].Dispose();
        _sites[2] = new SiteProcess(_sites[2].Settings, cancellation);
        await _sites[2].AskAsync<bool>(Verb.Recover);
        pool = await _sites[2].AskAsync<EscrowPool>(Verb.ReadLedger);
        Say($"Site 3 is back with its log and returned {pool.Available:N0} rights. The unanswered orders are sent again.");
        await Task.WhenAll(_inDoubt.Select(order => BuyAsync(_sites[2], order, isCutOff: false)));
        Say($"The sites sold the last {List(await Task.WhenAll(_sites.Select(site => SellAsync(site))))} seats.");
    }

    private async Task AuditAsync()
    {
        await AskAllAsync<EscrowAccount>(Verb.TopUp);
        EscrowPool pool = await _sites[0].AskAsync<EscrowPool>(Verb.ReadLedger);
        string[][] records = await AskAllAsync<string[]>(Verb.ReadSales);
        for (var waited = Stopwatch.StartNew(); records.Any(orders => orders.Length < _tickets.Count) && waited.Elapsed < TimeSpan.FromMinutes(1);)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(200), cancellation);
            records = await AskAllAsync<string[]>(Verb.ReadSales);
        }

        int lost = records.Max(orders => _tickets.Except(orders).Count());
        int extra = records.Max(orders => orders.Length - orders.Intersect(_tickets).Count());
        _findings.Add((_tickets.Count == seats, $"sold out and never oversold: customers hold {_tickets.Count:N0} tickets for {seats:N0} seats"));
        _findings.Add((lost == 0, $"no sale lost: {lost} tickets are missing from a site's records"));
        _findings.Add((extra == 0, $"no sale made twice or without a ticket: {extra} extra records"));
        _findings.Add((
            pool.Spent == _tickets.Count && pool is { Held: 0, Available: 0 },
            $"the ledger agrees: {pool.Spent:N0} spent, {pool.Held:N0} held, {pool.Available:N0} available"));
    }

    /// <summary>Sends customers to a site until enough have come or it turns them away. Returns how many got a ticket.</summary>
    private async Task<long> SellAsync(SiteProcess site, int orders = int.MaxValue, bool isCutOff = false, long killAfter = long.MaxValue)
    {
        long sold = 0;
        await Task.WhenAll(Enumerable.Range(0, CustomersPerSite).Select(async _ =>
        {
            while (Interlocked.Decrement(ref orders) >= 0 && _tickets.Count <= seats)
            {
                string order = $"order-{Interlocked.Increment(ref _lastOrder)}";
                try
                {
                    if (!await BuyAsync(site, order, isCutOff))
                    {
                        return;
                    }
                }
                catch (IOException) when (Volatile.Read(ref sold) >= killAfter)
                {
                    _inDoubt.Enqueue(order);
                    return;
                }

                if (Interlocked.Increment(ref sold) == killAfter)
                {
                    site.Kill();
                }
            }
        }));
        return sold;
    }

    /// <summary>At a connected site, the customer waits while the ledger elects a leader.</summary>
    private async Task<bool> BuyAsync(SiteProcess site, string order, bool isCutOff)
    {
        SpendOutcome outcome;
        do
        {
            outcome = await site.AskAsync<SpendOutcome>(Verb.Sell, order);
        }
        while (outcome == SpendOutcome.LedgerUnreachable && !isCutOff);

        if (outcome == SpendOutcome.Spent)
        {
            _tickets.Enqueue(order);
        }

        return outcome == SpendOutcome.Spent;
    }

    private Task<T[]> AskAllAsync<T>(Verb verb, params int[] nodes) => Task.WhenAll(_sites.Select(site => site.AskAsync<T>(verb, nodes: nodes)));

    private void Say(string text) => Console.WriteLine($"{_clock.Elapsed.TotalSeconds,5:0.0} s  {text}");
}
