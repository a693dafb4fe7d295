using ActorPhysics.Architecture.Tests;
using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;

namespace ActorPhysics.Analyzers.Tests;

public sealed class RobustnessTests
{
    private static readonly string Busy = Example.Source(Example.Machine(
        """
        Dictionary<string, List<int>> _map = []; static int _next; int Count { get => field; set => field = value; }
        record Item(int Id) : Entity(Guid.NewGuid()); record Entity(Guid Key);
        public override object? Apply(in ApplyContext context, string command)
        {
            foreach (var (key, list) in _map) { if (list is { Count: > 0 } some) some.Add(Next(ref _next)); else break; }
            return All().Select(each => new Item(each) with { Id = seed++ }).First();
            IEnumerable<int> All() { foreach (var each in _map?.Values) yield return each[^1]; }
        }
        static int Next(ref int last) => ++last;
        public override object? Query(string query) => (Count, _) = (_map.TryGetValue(query, out var list) ? list.Count : 0, 1);
        public Base Fork() => new M(seed) { _map = new(_map) };
        """,
        "class M(int seed) : Base, ITransactional<string, object?, string, object?>"));

    [Fact]
    public void Every_finding_is_an_error_that_the_manual_explains()
    {
        string page = File.ReadAllText(Path.Combine(Repository.Folder("docs"), "engine", "writing-a-machine.md"));
        Assert.All(new MachineAnalyzer().SupportedDiagnostics, rule =>
        {
            Assert.Equal(
                rule.Id == "AP0000" ? DiagnosticSeverity.Info : DiagnosticSeverity.Error, rule.DefaultSeverity);
            Assert.Contains(rule.Id, page, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_message_names_the_method_the_mistake_and_the_remedy() => Assert.Equal(
        "M.Apply reads the clock (DateTime.Now), so replicas and replays compute different states. "
            + "Use context.Time, or put the time in the command (docs/engine/writing-a-machine.md#rules).",
        Assert.Single(await MachineSource.AnalyzeAsync(Example.Source(Example.Applying("return DateTime.Now;")))).GetMessage(System.Globalization.CultureInfo.InvariantCulture));

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Code_that_is_being_typed_does_not_make_the_analyzer_fail()
    {
        SyntaxToken[] tokens = [.. (await MachineSource.Compile(Busy).SyntaxTrees.Last().GetRootAsync()).DescendantTokens().SkipWhile(token => token.Text != "class")];
        List<Diagnostic> found = [];
        foreach (SyntaxToken token in tokens.Where((_, index) => index % 3 == 0))
        {
            found.AddRange(await MachineSource.AnalyzeAsync(MachineSource.Compile(Busy.Remove(token.SpanStart, token.Span.Length))));
        }

        Assert.Contains(found, each => each.Id == "AP0009");
        Assert.Empty(found.Where(each => each.Id is "AP0000" or "AD0001").Select(each => each.ToString()).Distinct().ToArray());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Long_chains_of_calls_and_aliases_end()
    {
        string calls = string.Concat(Enumerable.Range(0, 2000).Select(i => $"List<int> F{i}(List<int> list) => list.Count > 0 ? F{i + 1}(list) : F{i + 1}(F0(list));"));
        string machine = Example.Applying("F0(_list).Add(1);", $"List<int> _list = []; {calls} List<int> F2000(List<int> list) => [DateTime.Now.Day];");
        Assert.Equal("AP0001", Assert.Single(await MachineSource.AnalyzeAsync(Example.Source(machine))).Id);
    }
}
