using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

/// <summary>An expression that an operation changes: either it is assigned, or the object that it yields is changed in place.</summary>
internal readonly record struct Mutation(IOperation Target, bool IsInPlace);

/// <summary>Knows which operations and library methods change something.</summary>
internal static class Mutations
{
    private static readonly HashSet<string> CollectionMethods =
    [
        "Add", "AddAfter", "AddBefore", "AddFirst", "AddLast", "AddOrUpdate", "AddRange", "Append", "AppendFormat", "AppendJoin", "AppendLine", "Clear", "Dequeue",
        "DequeueEnqueue", "Enqueue", "EnqueueDequeue", "EnqueueRange", "ExceptWith", "Fill", "GetOrAdd", "Insert", "InsertRange", "IntersectWith", "Pop", "Push",
        "PushRange", "Remove", "RemoveAll", "RemoveAt", "RemoveFirst", "RemoveLast", "RemoveRange", "RemoveWhere", "Replace", "Reverse", "Set", "SetAll", "SetAt", "Sort",
        "SymmetricExceptWith", "TryAdd", "TryDequeue", "TryPop", "TryRemove", "TryTake", "TryUpdate", "UnionWith",
    ];

    public static IEnumerable<Mutation> Of(IOperation operation) => operation switch
    {
        IAssignmentOperation assignment and not ISimpleAssignmentOperation { IsRef: true } => Flatten(assignment.Target).Select(target => new Mutation(target, IsInPlace: false)),
        IIncrementOrDecrementOperation step => [new Mutation(step.Target, IsInPlace: false)],
        IArgumentOperation { Parameter: { RefKind: RefKind.Ref or RefKind.Out, ContainingSymbol.Name: not "Read" } } argument => [new Mutation(argument.Value, IsInPlace: false)],
        IInvocationOperation call when ChangedBy(call) is { } changed => [new Mutation(changed, IsInPlace: true)],
        _ => [],
    };

    private static IEnumerable<IOperation> Flatten(IOperation target) => target is ITupleOperation tuple ? tuple.Elements.SelectMany(Flatten) : [target];

    private static IOperation? ChangedBy(IInvocationOperation call)
    {
        (string name, INamedTypeSymbol? type) = (call.TargetMethod.Name, call.TargetMethod.ContainingType);
        return type?.FullName() switch
        {
            "ActorPhysics.Actors.StateMachines.StateStore" => name is "Put" or "Delete" or "DeleteRange" or "Restore" or "Absorb" or "Partition" ? call.Instance : null,
            "System.Runtime.InteropServices.CollectionsMarshal" => name is "GetValueRefOrAddDefault" or "SetCount" ? call.Arguments.FirstOrDefault()?.Value : null,
            "System.Array" or "System.MemoryExtensions" => name is "Clear" or "Fill" or "Reverse" or "Sort" ? call.Arguments.FirstOrDefault()?.Value : null,
            not null when CollectionMethods.Contains(name) && IsMutableCollection(type) => call.Receiver(),
            _ => null,
        };
    }

    private static bool IsMutableCollection(INamedTypeSymbol type) => type.IsIn("System.Collections.Immutable")
        ? type.Name == "Builder"
        : type.IsIn("System.Collections") || type.IsIn("System.Text.Json.Nodes") || type.IsIn("Google.Protobuf.Collections")
            || type.FullName() is "System.Text.StringBuilder" or "System.Span";
}
