using System.Globalization;
using ActorPhysics.Architecture.Tests;
using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;
using static ActorPhysics.Analyzers.Tests.Entities.EntityExample;

namespace ActorPhysics.Analyzers.Tests.Entities;

public sealed class EntityRobustnessTests
{
    private static readonly string Busy = Handling(
        """
        var stock = entities.Get<Stock>("a"); _ = stock.AskAsync(new Tick()); _seen.Add(_next++); Call("cards", new Charge(1));
        this.AskAll<Stock, Reserve>([], default); await entities.TransactAsync(async each => await http.SendAsync(new(HttpMethod.Put, "/")));
        """,
        "static int _next; readonly List<int> _seen = []; int Count { get; set; } public void Handel(Tick tick) { } long Handle(Reserve _) => 1;")
        + """
        class S : ActorPhysics.Entities.Processes.ProcessState;
        class P : ActorPhysics.Entities.Processes.Process<S> { void Handle(Go go) => Call("a", new Charge(1), then: End); }
        class Tags { public SortedSet<string> All = []; }
        class Tagged : Entity<Tags>
        { Task Handle(Data d) => Task.WhenAll(d.Items.Select(async _ => d.Count += await Task.FromResult(1))); }
        class Shop(EntityClient entities) : Microsoft.AspNetCore.Mvc.ControllerBase
        { object Open() => entities.Get<Stock>($"{Guid.NewGuid()}"); }
        """;

    [Fact]
    public void Every_finding_is_an_error_outside_the_category_of_machines_that_the_manual_explains()
    {
        string page = File.ReadAllText(Path.Combine(Repository.Folder("docs"), "guide", "entities-analyzer.md"));
        Assert.All(new EntityAnalyzer().SupportedDiagnostics, rule =>
        {
            Assert.Equal(
                rule.Id == "AP0000" ? DiagnosticSeverity.Info : DiagnosticSeverity.Error, rule.DefaultSeverity);
            Assert.Equal(rule.Id == "AP0000" ? "ActorPhysicsInternal" : "ActorPhysicsEntities", rule.Category);
            Assert.Contains(rule.Id, page, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_message_names_the_mistake_and_the_remedy() => Assert.Equal(
        "E cannot take the answer to Charge. Add a method Handle(Answer<Charge, string>) to it (docs/guide/entities-analyzer.md).",
        Assert.Single(await AnalyzeAsync(Compile(Handling("""Call("cards", new Charge(1));""")))).GetMessage(CultureInfo.InvariantCulture));

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Code_that_is_being_typed_does_not_make_the_analyzer_fail()
    {
        SyntaxNode root = await Compile(Busy).SyntaxTrees.Last().GetRootAsync();
        List<Diagnostic> found = [];
        foreach (SyntaxToken token in root.DescendantTokens().Where((_, index) => index % 3 == 0))
        {
            found.AddRange(await AnalyzeAsync(Compile(Busy.Remove(token.SpanStart, token.Span.Length))));
        }

        Assert.Empty(found.Where(each => each.Id is "AP0000" or "AD0001").Select(each => each.ToString()).Distinct().ToArray());
        Assert.Equal(new EntityAnalyzer().SupportedDiagnostics.Length - 1, found.DistinctBy(each => each.Id).Count());
    }

    [Fact]
    public async Task A_local_that_is_its_own_value_ends_the_search() =>
        Assert.Empty(await AnalyzeAsync(Compile(Calling("EntityRef one = other, other = one; await other.AskAsync(new Go());"))));
}
