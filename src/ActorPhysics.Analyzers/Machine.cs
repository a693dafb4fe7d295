using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers;

/// <summary>A state machine's class, with the code that each call from the runtime reaches.</summary>
internal sealed class Machine
{
    private const string Namespace = "ActorPhysics.Actors.StateMachines";

    public Machine(INamedTypeSymbol type, SourceCode code)
    {
        (Type, Code, Flow) = (type, code, new ValueFlow(type, code));
        IEnumerable<IMethodSymbol> contract = type.AndBases().Concat(type.AllInterfaces)
            .Where(each => IsContract(each) || (each.TypeKind == TypeKind.Interface && each.ContainingNamespace.ToDisplayString() == Namespace))
            .SelectMany(each => each.GetMembers().OfType<IMethodSymbol>())
            .Where(method => method is { MethodKind: MethodKind.Ordinary, IsOverride: false });
        Calls = [.. contract.Select(type.Implementation).Distinct<IMethodSymbol>(SymbolEqualityComparer.Default)
            .SelectMany(method => code.BodiesOf(method).Select(body => new Trace(method, [new CallFrame(body, CodeValue.Machine)], Flow)))];
        Uses = new Uses(code, Calls);
        Logging = new Logging(code, Uses);
        State = new StateFields(this);
        Changes = [.. Calls.Where(call => call.Name is "Apply" or "Absorb" or "OnTime").SelectMany(call => call.Writes).Where(write => State.Contains(write.Field))];
    }

    public INamedTypeSymbol Type { get; }

    public SourceCode Code { get; }

    public ValueFlow Flow { get; }

    public Uses Uses { get; }

    public Logging Logging { get; }

    public StateFields State { get; }

    /// <summary>One for each method of the runtime's contracts that this compilation implements.</summary>
    public IReadOnlyList<Trace> Calls { get; }

    /// <summary>What commands do to the machine's fields.</summary>
    public IReadOnlyList<Write> Changes { get; }

    public static bool IsMachine(INamedTypeSymbol type) =>
        type.TypeKind is TypeKind.Class or TypeKind.Struct && type.AndBases().Concat(type.AllInterfaces).Any(IsContract);

    public Trace? Call(string name) => Calls.FirstOrDefault(call => call.Name == name);

    /// <summary>The fields that commands change, without those whose value is only logged.</summary>
    public IEnumerable<ISymbol> ChangedFields() => Changes.Select(write => write.Field).Distinct(SymbolEqualityComparer.Default).Where(field =>
    {
        IOperation[] reads = [.. Calls.SelectMany(call => call.ReferencesTo(field)).Where(reference => !reference.IsOnlyAssigned())];
        return reads.Length == 0 || !reads.All(Logging.IsOnlyLogged);
    });

    /// <summary>The field initializers and the statements of the constructors.</summary>
    public IEnumerable<IOperation> Construction() => Type.AndBases().SelectMany(type => Code.InitializersOf(type)
        .Concat(type.InstanceConstructors.SelectMany(Code.BodiesOf).OfType<IConstructorBodyOperation>().SelectMany(body => body.ChildOperations)
            .SelectMany(part => part is IBlockOperation block ? block.Operations : [part])));

    /// <summary>The fields that a part of <see cref="Construction"/> sets or reads.</summary>
    public IEnumerable<ISymbol> FieldsIn(IOperation part) => part.Walk().Select(Code.StorageOf).Append(part.InitializedMember()).OfType<ISymbol>()
        .Where(field => !field.IsStatic && Type.Inherits(field.ContainingType));

    private static bool IsContract(INamedTypeSymbol type) =>
        type.Name is "StateMachine" or "IReplicatedStateMachine" && type.ContainingNamespace.ToDisplayString() == Namespace;
}
