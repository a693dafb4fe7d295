using System.Collections.Immutable;
using ActorPhysics.Analyzers.Checks;
using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Analyzers;

/// <summary>Checks state machines against the rules of docs/writing-a-machine.md.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class MachineAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => Rules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterCompilationStartAction(start =>
        {
            // A machine's code spans files, but an editor shows at once only what is reported while it analyzes the open file.
            // So the first file checks all machines, and each file reports its share.
            object gate = new();
            Findings? findings = null;
            start.RegisterSemanticModelAction(file =>
            {
                lock (gate)
                {
                    findings ??= Check(new SourceCode(file.SemanticModel.Compilation, file.CancellationToken));
                }

                foreach (Diagnostic diagnostic in findings.In(file.SemanticModel.SyntaxTree))
                {
                    file.ReportDiagnostic(diagnostic);
                }
            });
        });
    }

    private static Findings Check(SourceCode code)
    {
        var findings = new Findings();
        var statics = new MutableStatics(code);
        foreach (INamedTypeSymbol type in code.Types.Where(Machine.IsMachine))
        {
            try
            {
                var machine = new Machine(type, code);
                new DeterminismCheck(machine, statics, findings).Run();
                new StateCheck(machine, findings).Run();
                new ForkCheck(machine, findings).Run();
            }
            catch (Exception fault) when (fault is not OperationCanceledException)
            {
                // The compiler would turn the exception into a warning, which breaks builds.
                findings.Add(Rules.Failed, type.Locations[0], type.Name, fault.ToString());
            }
        }

        return findings;
    }
}
