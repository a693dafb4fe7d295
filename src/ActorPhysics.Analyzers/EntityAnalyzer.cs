using System.Collections.Immutable;
using ActorPhysics.Analyzers.Code;
using ActorPhysics.Analyzers.Entities;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers;

/// <summary>Checks entities, their callers and transactions against the rules of docs/guide/entities-analyzer.md.</summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class EntityAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => EntityRules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterCompilationStartAction(start =>
        {
            if (!start.Compilation.GetTypesByMetadataName(EntityApi.Entity).IsEmpty)
            {
                start.RegisterOperationAction(CheckMessage, OperationKind.Invocation);
                WholeProject.Register(start, CheckProject);
            }
        });
    }

    private static void CheckMessage(OperationAnalysisContext context)
    {
        if (context.Operation is IInvocationOperation call && MessageCheck.Concerns(call))
        {
            var findings = new Findings();
            var check = new MessageCheck(new SourceCode(context.Compilation, context.CancellationToken), findings);
            findings.Guard(call.TargetMethod.Name, call.Syntax.GetLocation(), () => check.Run(call));
            foreach (Diagnostic diagnostic in findings.In(call.Syntax.SyntaxTree))
            {
                context.ReportDiagnostic(diagnostic);
            }
        }
    }

    private static Findings CheckProject(SourceCode code)
    {
        var findings = new Findings();
        foreach (INamedTypeSymbol type in code.Types)
        {
            findings.Guard(type.Name, type.Locations.FirstOrDefault() ?? Location.None, () => CheckType(type, code, findings));
        }

        foreach (IInvocationOperation call in code.CallsOf("TransactAsync").Where(EntityApi.IsTransact))
        {
            findings.Guard("A transaction", call.Syntax.GetLocation(), () => CheckBody(RepeatedCode.OfTransaction(call, code), code, findings));
        }

        foreach (IInvocationOperation call in code.CallsOf("Get"))
        {
            findings.Guard("An id", call.Syntax.GetLocation(), () => new FreshIdCheck(code, findings).Run(call));
        }

        return findings;
    }

    private static void CheckType(INamedTypeSymbol type, SourceCode code, Findings findings)
    {
        if (EntityApi.IsEntity(type))
        {
            var entity = new EntityClass(type, code);
            var fields = new FieldCheck(code, findings);
            new HandlerNameCheck(entity, code, findings).Run();
            new HandlerSignatureCheck(entity, code, findings).Run();
            new StateClassCheck(code, findings).Run(type);
            fields.CheckDeclarations(type);
            foreach (RepeatedCode handler in entity.Handlers.Select(method => RepeatedCode.OfHandler(type, method, code)))
            {
                fields.CheckChanges(handler);
                new LostUpdateCheck(findings).Run(handler);
                CheckBody(handler, code, findings);
            }
        }

        if (StepCheck.IsProcess(type))
        {
            new StepCheck(code, findings).Run(type);
        }

        foreach (IMethodSymbol method in type.GetMembers().OfType<IMethodSymbol>().Where(RepeatedCode.NeedsTransaction))
        {
            CheckBody(RepeatedCode.OfTransaction(method, code), code, findings);
        }
    }

    private static void CheckBody(RepeatedCode body, SourceCode code, Findings findings)
    {
        new SideEffectCheck(code, findings).Run(body);
        new AwaitCheck(code, findings).Run(body);
    }
}
