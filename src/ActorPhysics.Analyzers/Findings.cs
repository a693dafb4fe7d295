namespace ActorPhysics.Analyzers;

/// <summary>The diagnostics of one compilation. An expression gets each rule once, however many machines or handlers reach it.</summary>
internal sealed class Findings
{
    private readonly Dictionary<SyntaxTree, List<Diagnostic>> _byFile = [];
    private readonly HashSet<(string Rule, Location Place, object Field)> _forkFindings = [];

    public IEnumerable<Diagnostic> In(SyntaxTree file) => _byFile.TryGetValue(file, out List<Diagnostic>? found) ? found : [];

    /// <summary>Runs a check, and reports its exception as a suggestion. The compiler would turn it into a warning, which breaks builds.</summary>
    public void Guard(string subject, Location location, Action check)
    {
        try
        {
            check();
        }
        catch (Exception fault) when (fault is not OperationCanceledException)
        {
            Add(Rules.Failed, location, subject, fault.ToString());
        }
    }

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
