using System.Collections.Immutable;
using ActorPhysics.Analyzers.Checks;
using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Analyzers;

/// <summary>Checks state machines against the rules of docs/engine/writing-a-machine.md.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class MachineAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => Rules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterCompilationStartAction(start => WholeProject.Register(start, Check));
    }

    private static Findings Check(SourceCode code)
    {
        var findings = new Findings();
        var statics = new MutableStatics(code);
        foreach (INamedTypeSymbol type in code.Types.Where(Machine.IsMachine))
        {
            findings.Guard(type.Name, type.Locations[0], () =>
            {
                var machine = new Machine(type, code);
                new DeterminismCheck(machine, statics, findings).Run();
                new StateCheck(machine, findings).Run();
                new ForkAnalysis(machine, findings).Run();
            });
        }

        return findings;
    }
}
