using System.Collections.Immutable;
using System.Diagnostics;
using ActorPhysics.Client;
using Spectre.Console;

namespace ActorPhysics.Samples.Banking;

/// <summary>How the demonstration runs.</summary>
/// <param name="Tellers">How many order transfers at the same time.</param>
/// <param name="Seed">Decides which transfers they order.</param>
/// <param name="File">A file of transfers that is carried out as well; null for none.</param>
internal sealed record DemonstrationPlan(TimeSpan Duration, int Tellers, int Accounts, int Seed, string? File)
{
    /// <summary>The content of <see cref="File"/>.</summary>
    public TransferFile Transfers { get; init; } = TransferFile.Empty;

    /// <summary>The journal plugin on Akka.NET: <c>sql</c> or <c>wal</c>.</summary>
    public string Journal { get; init; } = "sql";
}

/// <summary>Opens the bank, lets tellers transfer money and pay it out while nodes and the payment service are in trouble, then audits.</summary>
internal sealed class Demonstration(DemonstrationPlan plan)
{
    private const int TellersPerBranch = 8;
    private const int ImpatientEvery = 8;
    private static readonly TimeSpan OpeningPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    // Shorter than an election: these give up in the middle of a fail-over, and must find out later what became of their transfer.
    private static readonly TimeSpan LittlePatience = TimeSpan.FromMilliseconds(200);

    private readonly string[] _accounts = [.. Enumerable.Range(0, plan.Accounts).Select(account => $"{account}")];

    /// <summary>Lets the tellers work without any trouble.</summary>
    public async Task<Measurement> MeasureAsync(IBankHost host, TimeSpan warmUp)
    {
        ImmutableArray<IBank> branches = await OpenAsync(host);
        Teller[] tellers = TellersOf(branches, _ => Patience, payOut: false);
        using var closing = new CancellationTokenSource(warmUp + plan.Duration);
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(tellers.Select(teller => Task.Run(() => teller.WorkAsync(closing.Token), CancellationToken.None)));
        return Measurement.Of(plan, [.. tellers.SelectMany(teller => teller.Receipts).Where(receipt =>
            Stopwatch.GetElapsedTime(began, receipt.EndedAt) is var at && at >= warmUp && at < warmUp + plan.Duration)]);
    }

    /// <returns>Whether the audit found everything in order.</returns>
    public async Task<bool> RunAsync(IBankHost host)
    {
        TransferFile file = plan.Transfers;
        ImmutableArray<IBank> branches = await OpenAsync(host);
        AnsiConsole.WriteLine($"{plan.Tellers} tellers in {branches.Length} branches share {plan.Accounts:N0} accounts.");

        Teller[] tellers = TellersOf(branches, PatienceOf, payOut: host.Payments is not null);
        BookWatch? watch = branches[0] is ISnapshots snapshots ? new BookWatch(snapshots, _accounts) : null;
        var chaos = new Chaos(host);
        long began = Stopwatch.GetTimestamp();
        BankResult[] outcomes = await TransferAsync(host, branches, tellers, watch, chaos, file);
        TimeSpan duration = Stopwatch.GetElapsedTime(began);

        AnsiConsole.WriteLine("The tellers have gone home. Auditing …");
        List<Payout> payouts = await PayoutsOfAsync(host);
        Receipt[] receipts = [.. tellers.SelectMany(teller => teller.Receipts)];
        ImmutableArray<Finding> findings = await new Audit(host, branches, _accounts, [.. receipts, .. file.Receipts(outcomes)], payouts).RunAsync();
        findings = [.. findings, .. watch?.Findings ?? []];
        if (plan.File is not null)
        {
            findings = findings.Add(await ReadAgainAsync(file, outcomes, branches));
        }

        Report.Print(receipts, chaos.Incidents, host.Payments, payouts.Count, duration, findings);
        return findings.All(finding => finding.Holds);
    }

    /// <summary>Everybody works until the plan's time is over and the file is carried out.</summary>
    private async Task<BankResult[]> TransferAsync(IBankHost host, ImmutableArray<IBank> branches, Teller[] tellers, BookWatch? watch, Chaos chaos, TransferFile file)
    {
        Task<BankResult[]> outcomes = Task.Run(() => file.CarryOutAsync(branches));
        using var closing = new CancellationTokenSource();
        Task[] work =
        [
            .. tellers.Select(teller => Task.Run(() => teller.WorkAsync(closing.Token), CancellationToken.None)),
            watch is null ? Task.CompletedTask : Task.Run(() => watch.RunAsync(closing.Token), CancellationToken.None),
            host.Payments?.CrashAsync(closing.Token) ?? Task.CompletedTask,
        ];
        try
        {
            await AnsiConsole.Progress()
                .Columns(new TaskDescriptionColumn { Alignment = Justify.Left }, new ProgressBarColumn(), new PercentageColumn(), new SpinnerColumn())
                .StartAsync(async progress => await ShowAsync(progress.AddTask("opening", maxValue: plan.Duration.TotalSeconds), tellers, chaos, file, outcomes));
            return await outcomes;
        }
        finally
        {
            // Also when something went wrong: the payment service would be started again after this program has ended.
            await closing.CancelAsync();
            await Task.WhenAll(work);
        }
    }

    private async Task ShowAsync(ProgressTask bar, Teller[] tellers, Chaos chaos, TransferFile file, Task outcomes)
    {
        long began = Stopwatch.GetTimestamp();
        string news = "";
        Task trouble = chaos.RunAsync(isOver: () => outcomes.IsCompleted && Stopwatch.GetElapsedTime(began) >= plan.Duration, tell: text => news = text);
        while (!trouble.IsCompleted)
        {
            bar.Value = Math.Min(bar.MaxValue, Stopwatch.GetElapsedTime(began).TotalSeconds);
            string lines = file.Count > 0 ? $"{file.Done:N0} of {file.Count:N0} lines; " : "";
            bar.Description = $"{tellers.Sum(teller => teller.Receipts.Count):N0} transfers; {lines}{news}";
            await Task.WhenAny(trouble, Task.Delay(TimeSpan.FromMilliseconds(100)));
        }

        await trouble;
        bar.Value = bar.MaxValue;
    }

    /// <summary>Everything that was ever paid out, from the payment service's own database.</summary>
    private static async Task<List<Payout>> PayoutsOfAsync(IBankHost host)
    {
        if (host.Payments is not { } payments)
        {
            return [];
        }

        await host.WaitForPayoutsAsync();
        await payments.KillAsync();
        return await PaymentService.ReadAsync(payments.Database);
    }

    /// <summary>The same file again: every line must be answered as before, and no account may move.</summary>
    private async Task<Finding> ReadAgainAsync(TransferFile file, BankResult[] outcomes, ImmutableArray<IBank> branches)
    {
        async Task<int[]> CountAsync() => await Task.WhenAll(_accounts.Select(async account => (await branches[0].QueryAsync(new AuditQuery(account, int.MaxValue))).Result.EntryCount));

        int[] before = await CountAsync();
        BankResult[] again = await file.CarryOutAsync(branches);
        int[] after = await CountAsync();
        string reconciliation = $"{plan.File}.reconciled.csv";
        await file.ReconcileAsync(reconciliation, again);
        return new Finding("the file read again changes nothing", before.SequenceEqual(after) && outcomes.SequenceEqual(again), $"{file.Count:N0} lines; see {reconciliation}");
    }

    private Teller[] TellersOf(ImmutableArray<IBank> branches, Func<int, TimeSpan> patienceOf, bool payOut) =>
    [
        .. Enumerable.Range(0, plan.Tellers)
            .Select(number => new Teller(number, branches[number % branches.Length], plan.Accounts, plan.Seed, patienceOf(number), payOut)),
    ];

    private static TimeSpan PatienceOf(int teller) => teller % ImpatientEvery == ImpatientEvery - 1 ? LittlePatience : Patience;

    private async Task<ImmutableArray<IBank>> OpenAsync(IBankHost host)
    {
        ImmutableArray<IBank> branches = await host.OpenBranchesAsync((plan.Tellers + TellersPerBranch - 1) / TellersPerBranch);
        await host.WaitUntilWellAsync();
        Reply<BankResult>[] openings = await Task.WhenAll(_accounts.Select(account => branches[0].ApplyAsync(new OpenAccount(account, Audit.OpeningCents), OpeningPatience)));
        return openings.All(opening => opening.Result == BankResult.Done) ? branches : throw new InvalidDataException("an account could not be opened");
    }
}
