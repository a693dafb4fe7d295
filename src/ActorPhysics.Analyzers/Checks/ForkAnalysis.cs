using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Reports a fork that lacks state, or that shares an object which commands were seen to change in place.</summary>
internal sealed class ForkAnalysis(Machine machine, Findings findings)
{
    public void Run()
    {
        // A fork that changes the original is taken for one that sets up copy-on-write.
        if (machine.Call("Fork") is not { Method: { } method } fork || fork.Writes.Exists(write => machine.State.Contains(write.Field)))
        {
            return;
        }

        foreach (TracedStep step in fork.Steps)
        {
            foreach ((IOperation site, CodeValue given) in Handovers(step, fork))
            {
                if (machine.Changes.Any(write => write.IsInPlace && write.Field.Is(given.Field) && (write.IsNested || !given.IsCopy)))
                {
                    string shared = given.IsCopy ? $"the contents of '{given.Field!.Name}'" : $"'{given.Field!.Name}'";
                    findings.Add(Rules.SharedByFork, site.Syntax.GetLocation(), machine.Type.Name, shared);
                }
            }
        }

        foreach (IOperation self in fork.Steps[0].Operation.ReturnedValues().Where(result => result.Unconverted() is IInstanceReferenceOperation && machine.Changes.Count > 0))
        {
            findings.Add(Rules.SharedByFork, self.Syntax.GetLocation(), machine.Type.Name, "the machine itself");
        }

        if (!fork.LosesSight && fork.Steps.Exists(step => step.Operation is IObjectCreationOperation { Type: var type } && type.Is(machine.Type)))
        {
            foreach (ISymbol field in machine.ChangedFields().Where(field => !fork.ReferencesTo(field).Any() && !IsSetFromArguments(field)))
            {
                findings.Add(Rules.NotForked, method.Locations[0], machine.Type.Name, field.Name);
            }
        }
    }

    private bool IsSetFromArguments(ISymbol field) =>
        field is IParameterSymbol || machine.Code.BodiesOf(field).SelectMany(initializer => initializer.Walk()).Any(each => each is IParameterReferenceOperation);

    /// <summary>The values that a step stores in a field of another instance.</summary>
    private IEnumerable<(IOperation Site, CodeValue Given)> Handovers(TracedStep step, Trace fork)
    {
        (IOperation operation, CallFrame frame) = step;
        return operation switch
        {
            IInvocationOperation { TargetMethod.Name: "MemberwiseClone" } when machine.Flow.OwnerOf(operation, frame).IsMachine => machine.ChangedFields()
                .Where(field => !fork.ReferencesTo(field).Any(reference => reference.IsOnlyAssigned()))
                .Select(field => (operation, new CodeValue { Field = field })),
            ISimpleAssignmentOperation assignment when IsChangedField(machine.Code.StorageOf(assignment.Target)) => Whole(assignment.Value, frame),
            IDeconstructionAssignmentOperation { Target: ITupleOperation targets } parts when parts.Value.Unconverted() is ITupleOperation values => targets.Elements
                .Zip(values.Elements, (target, value) => IsChangedField(machine.Code.StorageOf(target)) ? Whole(value, frame) : []).SelectMany(each => each),
            ISymbolInitializerOperation initializer when IsChangedField(initializer.InitializedMember()) => Whole(initializer.Value, frame),
            IArgumentOperation argument when IsChangedField(argument.Parameter) => Whole(argument.Value, frame),
            _ => [],
        };
    }

    private bool IsChangedField(ISymbol? field) => machine.Changes.Any(write => write.Field.Is(field));

    private IEnumerable<(IOperation Site, CodeValue Given)> Whole(IOperation value, CallFrame frame) =>
        machine.Flow.ValueOf(value, frame) is { Field: not null, IsNested: false } given ? [(value, given)] : [];
}
