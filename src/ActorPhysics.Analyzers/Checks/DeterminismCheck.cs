using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Reports what makes replicas differ in the code that all of them run. A query runs on one, so it is left out.</summary>
internal sealed class DeterminismCheck(Machine machine, MutableStatics statics, Findings findings)
{
    public void Run()
    {
        Trace[] replicated = [.. machine.Calls.Where(call => call.Name != "Query")];
        Trace[] traces = [.. replicated, InitialState(replicated)];
        var uses = new Uses(machine.Code, traces);
        var logging = new Logging(machine.Code, uses);
        var order = new HashOrder(machine.Code, uses);
        Write[] writes = [.. traces.SelectMany(trace => trace.Writes).Where(write => write.Field.IsStatic)];
        HashSet<IOperation> seen = [];
        foreach (Trace trace in traces)
        {
            string caller = trace.Method is null ? $"The initial state of {machine.Type.Name}" : $"{machine.Type.Name}.{trace.Name}";
            foreach (TracedStep step in trace.Steps.Where(step => !step.Frame.BuildsMachine && seen.Add(step.Operation)))
            {
                if (Judge(step, order, writes) is ({ } rule, { } details) && !logging.IsOnlyLogged(step.Operation))
                {
                    findings.Add(rule, step.Operation.Syntax.GetLocation(), [caller, .. details]);
                }
            }
        }
    }

    private (DiagnosticDescriptor Rule, string[] Details)? Judge(TracedStep step, HashOrder order, Write[] writes)
    {
        IOperation operation = step.Operation;
        if (ImpureMembers.RuleFor(operation) is { } rule)
        {
            return (rule, [NameOf(operation)]);
        }

        // A seed does not help a generator that outlives the command: no snapshot holds its position.
        if (operation is IInvocationOperation { Instance: { } generator } && generator.Type?.FullName() == "System.Random"
            && machine.Flow.ValueOf(generator, step.Frame).Field is not null)
        {
            return (Rules.Random, [NameOf(operation)]);
        }

        if (ImpureMembers.IsUnstableHash(operation, machine.Code))
        {
            return (Rules.HashOrder, [$"a hash code ({NameOf(operation)})", "Hash the bytes with XxHash3 or SHA256"]);
        }

        if (order.CollectionWhoseOrderMatters(operation) is { } collection)
        {
            return (Rules.HashOrder, [$"the order of a hash table ({collection})", "Use a sorted collection, or sort by the key first (strings with StringComparer.Ordinal)"]);
        }

        return machine.Code.StorageOf(operation) is { IsStatic: true } shared && statics.CanChange(shared, writes) ? (Rules.MutableStatic, [shared.Name]) : null;
    }

    /// <summary>The part of the construction that concerns fields which replicated code depends on. The rest may set up logging and the like.</summary>
    private Trace InitialState(Trace[] replicated)
    {
        bool Matters(ISymbol field) => !field.IsMarkedNotState() && replicated.SelectMany(call => call.ReferencesTo(field)).Any(read => !machine.Logging.IsOnlyLogged(read));

        IOperation[] all = [.. machine.Construction()];
        bool Concerns(IOperation part) => machine.FieldsIn(part).Any(Matters) || part switch
        {
            IVariableDeclarationGroupOperation group => group.GetDeclaredVariables().SelectMany(local => machine.Code.ReferencesTo(local, part))
                .Any(use => all.Any(other => other.Syntax.SpanStart > part.Syntax.SpanStart && use.AndAncestors().Contains(other) && Concerns(other))),
            IExpressionStatementOperation { Operation: IInvocationOperation { Instance: IInstanceReferenceOperation } } => true,
            _ => false,
        };

        return new Trace(null, all.Where(Concerns).Select(part => new CallFrame(part, CodeValue.Machine)), machine.Flow);
    }

    private static string NameOf(IOperation operation) => operation.Member() is { } member
        ? operation is IObjectCreationOperation ? $"new {member.ContainingType.Name}" : $"{member.ContainingType.Name}.{member.Name}"
        : "";
}
