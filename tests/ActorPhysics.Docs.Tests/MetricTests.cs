using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using Markdig.Extensions.Tables;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

public sealed class MetricTests
{
    private const string Prefix = "actorphysics_";

    private static readonly string[] SqlTables = ["actorphysics_journal", "actorphysics_snapshot", "actorphysics_projection_histories"];

    [Fact]
    public async Task The_manual_names_exactly_the_metrics_of_a_running_node()
    {
        HashSet<string> published = await PublishedAsync();
        IEnumerable<string> listed = Pages.Parse("docs/operations/monitoring.md").Descendants<Table>()
            .Where(table => table[0].Descendants<LiteralInline>().Any(text => text.Content.ToString().Trim() == "labels"))
            .SelectMany(table => table.OfType<TableRow>())
            .SelectMany(row => row[0].Descendants<CodeInline>().Select(code => Prefix + code.Content));

        Assert.NotEmpty(published);
        Assert.Equal(published.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
        Mention.AssertAllKnown(Mention.Spans, span => span.Split(' ', '{')
            .Where(word => word.StartsWith(Prefix, StringComparison.Ordinal) && word != Prefix && !SqlTables.Contains(word) && !published.Contains(word)));
    }

    private static async Task<HashSet<string>> PublishedAsync()
    {
        ConcurrentQueue<Instrument> instruments = new();
        using var listener = new MeterListener { InstrumentPublished = (instrument, _) => instruments.Enqueue(instrument) };
        listener.Start();
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions { Nodes = 1 });
        await cluster.LeaderAsync("main");

        // The gauge of consumers comes with a process's first client of entities.
        _ = cluster[1].GetActorPhysics().Entities;
        return [.. instruments.Where(instrument => instrument.Meter.Name == "ActorPhysics").Select(PrometheusName)];
    }

    private static string PrometheusName(Instrument instrument)
    {
        string unit = instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" };
        return instrument.Name.Replace('.', '_') + unit + (instrument is Counter<long> or ObservableCounter<long> ? "_total" : "");
    }
}
