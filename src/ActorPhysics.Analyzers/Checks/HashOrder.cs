using ActorPhysics.Analyzers.Code;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Checks;

/// <summary>Follows the elements of a hash table to see whether anything depends on their order.</summary>
internal sealed class HashOrder(SourceCode code, Uses uses)
{
    private static readonly HashSet<string> HashTables =
    [
        "Dictionary", "HashSet", "Hashtable", "ImmutableDictionary", "ImmutableHashSet", "IImmutableDictionary", "ConcurrentDictionary", "ConcurrentBag",
        "FrozenDictionary", "FrozenSet",
    ];

    /// <summary>Their result has the order of their input.</summary>
    private static readonly HashSet<string> KeepOrder =
    [
        "Append", "AsEnumerable", "AsReadOnly", "AsSpan", "Cast", "Concat", "CountBy", "CreateRange", "DefaultIfEmpty", "Distinct", "Except", "ExceptBy", "GroupBy", "Intersect",
        "IntersectBy", "OfType", "Prepend", "Reverse", "Select", "SelectMany", "ToArray", "ToImmutableArray", "ToImmutableList", "ToList", "Union", "Where",
    ];

    private static readonly HashSet<string> DependOnOrder =
    [
        "AddRange", "Aggregate", "AppendJoin", "Chunk", "CopyTo", "DistinctBy", "ElementAt", "ElementAtOrDefault", "Find", "FindIndex", "First", "FirstOrDefault", "ForEach",
        "GetEnumerator", "GetRange", "Index", "IndexOf", "InsertRange", "Join", "Last", "LastOrDefault", "SequenceEqual", "Serialize", "SerializeToUtf8Bytes", "Skip",
        "SkipLast", "SkipWhile", "Take", "TakeLast", "TakeWhile", "Zip",
    ];

    private readonly HashSet<IOperation> _visited = [];

    /// <summary>The name of the expression's type, if it is a hash table and the order of its elements has an effect.</summary>
    public string? CollectionWhoseOrderMatters(IOperation operation)
    {
        if (operation is IConversionOperation or IInstanceReferenceOperation or IAssignmentOperation || HashTableOf(operation) is not { } table)
        {
            return null;
        }

        _visited.Clear();
        return Matters(operation, isTable: true) ? table.Name : null;
    }

    public static bool IsHashTable(ITypeSymbol? type) => type is not null && HashTables.Contains((type.Name == "Builder" ? type.ContainingType ?? type : type).Name) && type.IsIn("System.Collections");

    /// <summary>Whether it keeps its elements in an order of its own, whatever the order in which they were added.</summary>
    public static bool IgnoresInsertionOrder(ITypeSymbol? type) => type is not null && (IsHashTable(type) || (type.IsIn("System.Collections")
        && (type.Name == "Builder" ? type.ContainingType ?? type : type).Name is var name && (name.Contains("Sorted") || name is "IDictionary" or "ISet" or "IImmutableSet")));

    private ITypeSymbol? HashTableOf(IOperation operation)
    {
        ITypeSymbol? type = operation.Type;
        if (type?.TypeKind == TypeKind.Interface)
        {
            // The initializer tells what is behind IReadOnlyDictionary and the like.
            type = code.BodiesOf(code.StorageOf(operation)).OfType<ISymbolInitializerOperation>().FirstOrDefault()?.Value.Unconverted().Type;
        }

        return IsHashTable(type) ? type : null;
    }

    /// <param name="isTable">It is the table itself, which may be stored and returned, and no sequence that was made from it.</param>
    private bool Matters(IOperation sequence, bool isTable)
    {
        if (!_visited.Add(sequence) || Logging.IsInLogCall(sequence))
        {
            return false;
        }

        if (uses.After(sequence) is { } later)
        {
            // A variable that has the table's type is judged where it is used.
            return MattersInAny([.. later.Where(use => !IsHashTable(use.Type))], isTable);
        }

        return sequence.Parent switch
        {
            IConversionOperation or ICoalesceOperation or IConditionalOperation or ISwitchExpressionOperation or ITranslatedQueryOperation => Matters(sequence.Parent, isTable),
            ISwitchExpressionArmOperation arm => arm.Value == sequence && Matters(arm.Parent!, isTable),
            IConditionalAccessOperation access => access.WhenNotNull == sequence
                ? Matters(access, isTable)
                : access.WhenNotNull.Walk().OfType<IConditionalAccessInstanceOperation>().Take(1).Any(instance => Matters(instance, isTable)),
            IPropertyReferenceOperation { Property.Name: "Keys" or "Values" } view => Matters(view, isTable: false),
            IPropertyReferenceOperation property => !isTable && property.Property.IsIndexer,
            IArrayElementReferenceOperation or IImplicitIndexerReferenceOperation => true,
            IForEachLoopOperation loop => MattersInLoop(loop, loop.Body),
            ISpreadOperation { Parent: { } list } => !IgnoresInsertionOrder(list.Type) && Matters(list, isTable: false),
            IInvocationOperation call => MattersIn(call, sequence, isTable),
            IArgumentOperation { Parent: IInvocationOperation call } => MattersIn(call, sequence, isTable),
            IArgumentOperation { Parent: IObjectCreationOperation { Type: { } type } creation } when type.IsIn("System.Collections") =>
                !IgnoresInsertionOrder(type) && Matters(creation, isTable: false),
            IReturnOperation when sequence.Body().Parent is IAnonymousFunctionOperation { Parent.Parent.Parent: IInvocationOperation { TargetMethod.Name: "SelectMany" } call } =>
                Matters(call, isTable: false),
            IArgumentOperation or IReturnOperation or ITupleOperation or ISymbolInitializerOperation => !isTable,
            IAssignmentOperation assignment => !isTable && assignment.Value == sequence,
            _ => false,
        };
    }

    private bool MattersInLoop(IOperation loop, IOperation body) => new LoopOrder(loop, body, code, uses, list => MattersInAny(list, isTable: false)).Matters();

    /// <summary>Uses that follow a sort in place see a sorted list.</summary>
    private bool MattersInAny(IReadOnlyList<IOperation> references, bool isTable) => references
        .TakeWhile(reference => !reference.AndAncestors().Take(4).Any(each => each is IInvocationOperation { TargetMethod.Name: "Sort" }))
        .Any(reference => Matters(reference, isTable));

    private bool MattersIn(IInvocationOperation call, IOperation sequence, bool isTable)
    {
        IMethodSymbol method = call.TargetMethod;
        bool isReceiver = call.Receiver() == sequence;
        if (IgnoresInsertionOrder(call.Type) || (!isReceiver && (IgnoresInsertionOrder(call.Receiver()?.Unconverted().Type) || method.Name is "RemoveRange" or "Except" or "Intersect")))
        {
            return false;
        }

        return method.Name switch
        {
            "Concat" when call.Type?.SpecialType == SpecialType.System_String => true,
            "Sum" or "Average" => call.Type?.SpecialType is SpecialType.System_Double or SpecialType.System_Single && method.Name == "Sum",
            "ForEach" when call.Arguments.LastOrDefault()?.Value.AsLambda() is { } action => MattersInLoop(action, action.Body),
            "MinBy" or "MaxBy" => HasTies(call),
            "OrderBy" or "OrderByDescending" => HasTies(call) && Matters(call, isTable: false),
            "AddRange" when isReceiver => false,
            "AddRange" when call.Receiver()?.Unconverted() is ILocalReferenceOperation list && method.ReturnsVoid => MattersInAny(uses.Reads(list.Local, list), isTable: false),
            "Json" or "JsonNow" or "Add" or "SetItem" or "Enqueue" => !isTable && !isReceiver,
            _ when KeepOrder.Contains(method.Name) => Matters(call, isTable: false),
            _ => DependOnOrder.Contains(method.Name),
        };
    }

    /// <summary>Whether entries are ranked by their values alone. Entries with equal values then stay in hash order.</summary>
    private static bool HasTies(IInvocationOperation ranking) => ranking.Arguments.Select(argument => argument.Value.AsLambda()).OfType<IAnonymousFunctionOperation>()
        .SelectMany(selector => selector.Body.ReturnedValues())
        .Any(key => key.Unconverted() is IPropertyReferenceOperation { Property: { Name: "Value", ContainingType.Name: "KeyValuePair" } });
}
