using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Markdig.Extensions.Tables;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace ActorPhysics.Docs.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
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
        var options = new TestClusterOptions
        {
            Nodes = 1,
            Config = "actorphysics { groups = [{ id = 1000, name = config, machine = config, members = [1] }], config.group = 1000 }",
            Machines = (_, machines) => machines.AddEntity<Lamp>("lamp"),
        };
        await using TestCluster cluster = await TestCluster.StartAsync(options);

        // The instruments of entities come with a node's first use of them.
        await cluster[1].GetActorPhysics().Entities.Get<Lamp>("hall").AskAsync(new Toggle());
        return [.. instruments.Where(instrument => instrument.Meter.Name == "ActorPhysics").Select(PrometheusName)];
    }

    private static string PrometheusName(Instrument instrument)
    {
        string unit = instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" };
        return instrument.Name.Replace('.', '_') + unit + (instrument is Counter<long> or ObservableCounter<long> ? "_total" : "");
    }

    public sealed record Toggle;

    public sealed class LampState
    {
        public bool IsOn { get; set; }
    }

    public sealed class Lamp : Entity<LampState>
    {
        public void Handle(Toggle _) => State.IsOn = !State.IsOn;
    }
}
