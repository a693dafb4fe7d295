namespace ActorPhysics.Analyzers;

/// <summary>The diagnostics of one compilation. An expression gets each rule once, however many machines reach it.</summary>
internal sealed class Findings
{
    private readonly Dictionary<SyntaxTree, List<Diagnostic>> _byFile = [];
    private readonly HashSet<(string Rule, Location Place, object Field)> _forkFindings = [];

    public IEnumerable<Diagnostic> In(SyntaxTree file) => _byFile.TryGetValue(file, out List<Diagnostic>? found) ? found : [];

    public void Add(DiagnosticDescriptor rule, Location location, params object[] arguments)
    {
        if (location.SourceTree is not { } file)
        {
            return;
        }

        if (!_byFile.TryGetValue(file, out List<Diagnostic>? found))
        {
            _byFile[file] = found = [];
        }

        // A fork may be wrong about several fields at one place.
        if (rule == Rules.SharedByFork || rule == Rules.NotForked
            ? _forkFindings.Add((rule.Id, location, arguments[1]))
            : !found.Exists(other => other.Id == rule.Id && other.Location.SourceSpan.OverlapsWith(location.SourceSpan)))
        {
            found.Add(Diagnostic.Create(rule, location, arguments));
        }
    }
}
