using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Analyzers;

/// <summary>
/// Runs a check that spans files. An editor shows at once only what is reported while it analyzes the open file. So the first file checks the whole
/// project, and each file reports its share.
/// </summary>
internal static class WholeProject
{
    public static void Register(CompilationStartAnalysisContext start, Func<SourceCode, Findings> check)
    {
        object gate = new();
        Findings? findings = null;
        start.RegisterSemanticModelAction(file =>
        {
            lock (gate)
            {
                findings ??= check(new SourceCode(file.SemanticModel.Compilation, file.CancellationToken));
            }

            foreach (Diagnostic diagnostic in findings.In(file.SemanticModel.SyntaxTree))
            {
                file.ReportDiagnostic(diagnostic);
            }
        });
    }
}
