using System.Collections.Immutable;
using Spectre.Console;

namespace ActorPhysics.Samples.Banking;

/// <summary>What is shown at the end.</summary>
internal static class Report
{
    public static void Print(Receipt[] receipts, IReadOnlyList<Incident> incidents, PaymentProcess? payments, int delivered, TimeSpan duration, ImmutableArray<Finding> findings)
    {
        AnsiConsole.Write(Transfers(receipts, duration));
        AnsiConsole.Write(Troubles(receipts, incidents));
        if (payments is not null)
        {
            AnsiConsole.Write(Payments(payments, delivered));
        }

        AnsiConsole.Write(Findings(findings));
        AnsiConsole.MarkupLine(findings.All(finding => finding.Holds)
            ? "[green]The books are in order.[/]"
            : "[red]The books are NOT in order.[/]");
    }

    private static Table Transfers(Receipt[] receipts, TimeSpan duration)
    {
        TimeSpan[] latencies = [.. receipts.Where(receipt => receipt.Ending.Fate == Fate.Acknowledged).Select(receipt => receipt.Latency).Order()];
        int Count(Fate fate) => receipts.Count(receipt => receipt.Ending.Fate == fate);

        Table table = NewTable("Transfers", "", "");
        table.AddRow("acknowledged", $"{latencies.Length:N0} ({latencies.Length / duration.TotalSeconds:N0} per second, troubles included)");
        table.AddRow("refused, balance too low", $"{Count(Fate.Refused):N0}");
        table.AddRow("unknown, then resolved", $"{receipts.Count(receipt => receipt.Ending is { WasUnknown: true, Fate: not Fate.Unknown }):N0}");
        table.AddRow("unknown for good", $"{Count(Fate.Unknown):N0}");
        table.AddRow("not taken: nobody answered in time", $"{Count(Fate.NotTaken):N0}");
        table.AddRow("time to the answer", $"median {Show(Percentile(latencies, 0.5))}, 99 % within {Show(Percentile(latencies, 0.99))}");
        table.AddRow("longest that anybody waited", Show(LongestWait(receipts)));
        return table;
    }

    private static Table Troubles(Receipt[] receipts, IReadOnlyList<Incident> incidents)
    {
        Table table = NewTable("Troubles", "vault", "was", "longest wait until the next");
        foreach ((Incident incident, long until) in incidents.Zip([.. incidents.Skip(1).Select(next => next.At), long.MaxValue]))
        {
            table.AddRow($"vault-{incident.Vault.Value}", incident.Trouble, Show(LongestWait(receipts.Where(receipt => receipt.EndedAt >= incident.At && receipt.EndedAt < until))));
        }

        return table;
    }

    private static Table Payments(PaymentProcess payments, int delivered)
    {
        Table table = NewTable("Payment service", "", "");
        table.AddRow("killed and started again", $"{payments.Kills} times");
        table.AddRow("payouts made", $"{delivered:N0}");
        table.AddRow("payouts that came again and were not made again", $"{payments.Counts.Repeated:N0}, as far as it lived to tell");
        table.AddRow("orders of deposed leaders (zombies), refused", $"{payments.Counts.Refused:N0}, likewise");
        return table;
    }

    private static Table Findings(ImmutableArray<Finding> findings)
    {
        Table table = NewTable("Audit", "", "statement", "");
        foreach (Finding finding in findings)
        {
            table.AddRow(finding.Holds ? "[green]holds[/]" : "[red]FAILS[/]", Markup.Escape(finding.Statement), Markup.Escape(finding.Detail));
        }

        return table;
    }

    private static Table NewTable(string title, params string[] columns)
    {
        var table = new Table { Title = new TableTitle(title), Border = TableBorder.Rounded, ShowHeaders = columns.Any(column => column.Length > 0) };
        foreach (string column in columns)
        {
            table.AddColumn(column);
        }

        return table;
    }

    private static TimeSpan LongestWait(IEnumerable<Receipt> receipts) => receipts.Select(receipt => receipt.Latency).DefaultIfEmpty().Max();

    public static TimeSpan Percentile(TimeSpan[] sorted, double part) =>
        sorted.Length == 0 ? TimeSpan.Zero : sorted[Math.Min(sorted.Length - 1, (int)(part * sorted.Length))];

    private static string Show(TimeSpan time) =>
        time < TimeSpan.FromMilliseconds(10) ? $"{time.TotalMilliseconds:N2} ms" : $"{time.TotalMilliseconds:N0} ms";
}
