using System.Collections.Immutable;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

/// <summary>Follows values back to the machine's fields, and calls forward to the bodies that they run. In doubt, a value is unknown.</summary>
internal sealed class ValueFlow(INamedTypeSymbol machine, SourceCode code)
{
    /// <summary>Bounds the work for one expression, and with it the stack.</summary>
    private const int MostSteps = 100;

    private int _depth;
    private int _steps;

    public SourceCode Code => code;

    public CodeValue ValueOf(IOperation? operation, CallFrame frame)
    {
        _steps = _depth == 0 ? 0 : _steps + 1;
        if (operation is null || _steps > MostSteps || operation.Type is { SpecialType: not SpecialType.None, IsSealed: true })
        {
            return default;
        }

        _depth++;
        CodeValue value = Evaluate(operation.Unconverted(), frame);
        _depth--;
        return value;
    }

    /// <summary>The bodies that an operation runs directly.</summary>
    public IEnumerable<CallFrame> CalleesOf(IOperation operation, CallFrame frame) => operation switch
    {
        IInvocationOperation { TargetMethod.MethodKind: MethodKind.DelegateInvoke } call => StoredLambdas(call, frame),
        IInvocationOperation call => Call(call.TargetMethod, call.Instance, call.Arguments, frame),
        IMethodReferenceOperation group => Call(group.Method, group.Instance, [], frame),
        IPropertyReferenceOperation property => Accessors(property).SelectMany(accessor => Call(accessor, property.Instance, property.Arguments, frame)),
        IObjectCreationOperation creation => Construct(creation, frame),
        IBinaryOperation binary => Call(binary.OperatorMethod, null, [], frame),
        IUnaryOperation unary => Call(unary.OperatorMethod, null, [], frame),
        ICompoundAssignmentOperation compound => Call(compound.OperatorMethod, null, [], frame),
        IConversionOperation conversion => Call(conversion.OperatorMethod, null, [], frame),
        _ => [],
    };

    /// <summary>Whether the instance of a member access is the machine, as it is for a captured parameter in the machine's own methods.</summary>
    public CodeValue OwnerOf(IOperation access, CallFrame frame) =>
        access is IParameterReferenceOperation ? frame.This : ValueOf(access.Receiver(), frame);

    private CodeValue Evaluate(IOperation operation, CallFrame frame)
    {
        if (code.StorageOf(operation) is { } storage)
        {
            CodeValue owner = storage.IsStatic ? default : OwnerOf(operation, frame);
            return storage.IsStatic || owner.IsMachine
                ? new CodeValue { Field = storage, Created = CreatedFor(storage) } : storage.IsMarkedNotState()
                ? default : owner.Part;
        }

        return operation switch
        {
            IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.ContainingTypeInstance } => frame.This,
            IInstanceReferenceOperation { ReferenceKind: InstanceReferenceKind.PatternInput } => InputOf(operation.Parent?.Parent?.Parent, frame),
            ILocalReferenceOperation local => Stored(ValueOfLocal(local, frame), local.Local.IsRef, local.Type),
            IParameterReferenceOperation parameter => Stored(ValueOfParameter(parameter, frame), parameter.Parameter.RefKind != RefKind.None, parameter.Type),
            IConditionalAccessInstanceOperation => ValueOf(operation.Receiver(), frame),
            IConditionalAccessOperation access => ValueOf(access.WhenNotNull, frame),
            IConditionalOperation choice => FirstKnown([choice.WhenTrue, choice.WhenFalse], frame),
            ICoalesceOperation choice => FirstKnown([choice.Value, choice.WhenNull], frame),
            ISwitchExpressionOperation choice => FirstKnown(choice.Arms.Select(arm => arm.Value), frame),
            IAssignmentOperation assignment => ValueOf(assignment.Target, frame),
            IArrayElementReferenceOperation or IImplicitIndexerReferenceOperation => OwnerOf(operation, frame).Part,
            IWithOperation { Initializer.Initializers.IsEmpty: true } copy => ValueOf(copy.Operand, frame).Copy,
            ICollectionExpressionOperation list => FirstKnown(list.Elements.OfType<ISpreadOperation>().Select(spread => spread.Operand), frame).Copy,
            IObjectCreationOperation creation when creation.Type?.IsIn("System.Collections") == true =>
                ValueOf(creation.Arguments.FirstOrDefault(argument => argument.Parameter?.Name is "collection" or "dictionary")?.Value, frame).Copy,
            IObjectCreationOperation creation => new CodeValue { Created = creation.Type as INamedTypeSymbol },
            IInvocationOperation or IPropertyReferenceOperation => ResultOf(operation, frame),
            _ => default,
        };
    }

    /// <summary>A variable holds a copy of a struct, unless it is a reference or a span.</summary>
    private static CodeValue Stored(CodeValue value, bool isReference, ITypeSymbol? type) =>
        !isReference && type is { IsValueType: true, IsRefLikeType: false } ? value.Copy : value;

    private INamedTypeSymbol? CreatedFor(ISymbol storage) => storage is IFieldSymbol { IsReadOnly: true } or IPropertySymbol { IsReadOnly: true }
        ? (code.BodiesOf(storage).OfType<ISymbolInitializerOperation>().FirstOrDefault()?.Value.Unconverted() as IObjectCreationOperation)?.Type as INamedTypeSymbol
        : null;

    private CodeValue FirstKnown(IEnumerable<IOperation?> choices, CallFrame frame) => Either(choices.Select(choice => ValueOf(choice, frame)));

    private static CodeValue Either(IEnumerable<CodeValue> choices)
    {
        CodeValue[] all = [.. choices];
        return all.Length == 1 ? all[0] : all.Select(value => value with { Created = null }).FirstOrDefault(value => value.IsKnown);
    }

    private CodeValue ResultOf(IOperation call, CallFrame frame)
    {
        CallFrame[] callees = [.. CalleesOf(call, frame)];
        if (callees.Length > 0)
        {
            return Either(callees.SelectMany(callee => callee.Body.ReturnedValues().Select(result => ValueOf(result, callee))));
        }

        if (call is not IInvocationOperation { TargetMethod: var method })
        {
            return OwnerOf(call, frame).Part;
        }

        // A library's method that returns a type parameter returns an element, as First and GetValueOrDefault do.
        return !method.IsIn("System") ? default : method.Name switch
        {
            "AsSpan" or "Slice" => OwnerOf(call, frame),
            "Select" or "SelectMany" or "Aggregate" or "Zip" or "ConvertAll" or "Join" or "GroupJoin" => default,
            "ToDictionary" or "ToImmutableDictionary" or "ToImmutableSortedDictionary" when method.Parameters.Any(each => each.Name == "elementSelector") => default,
            _ when method.OriginalDefinition.ReturnType is ITypeParameterSymbol => OwnerOf(call, frame).Part,
            _ => OwnerOf(call, frame).Copy,
        };
    }

    /// <summary>What the assignments before a use may have left in a local.</summary>
    private CodeValue ValueOfLocal(ILocalReferenceOperation use, CallFrame frame)
    {
        List<CodeValue> values = [];
        foreach (IOperation earlier in code.ReferencesTo(use.Local, use).Reverse())
        {
            if (earlier.Parent is ISimpleAssignmentOperation assignment && assignment.Target == earlier && assignment.Syntax.Span.End <= use.Syntax.SpanStart)
            {
                values.Add(ValueOf(assignment.Value, frame));
                if (assignment.Parent?.Parent is IBlockOperation block && use.AndAncestors().Contains(block))
                {
                    return Either(values);
                }
            }
        }

        values.Add(InputOf(code.DeclarationOf(use.Local), frame));
        return Either(values);
    }

    /// <summary>The value that a declaration or a pattern receives.</summary>
    private CodeValue InputOf(IOperation? declaration, CallFrame frame)
    {
        foreach (IOperation each in declaration.AndAncestors())
        {
            switch (each)
            {
                case IVariableDeclaratorOperation { Initializer: { } initializer }:
                    return ValueOf(initializer.Value, frame);
                case IForEachLoopOperation loop:
                    return ValueOf(loop.Collection, frame).Part;
                case IDeconstructionAssignmentOperation parts:
                    return ValueOf(parts.Value, frame).Part;
                case IArgumentOperation { Parent: IInvocationOperation call } argument:
                    return argument.Parameter?.OriginalDefinition.Type is ITypeParameterSymbol ? OwnerOf(call, frame).Part : default;
                case IPropertySubpatternOperation member:
                    return ValueOf(member.Member, frame);
                case IIsPatternOperation test:
                    return ValueOf(test.Value, frame);
                case ISwitchExpressionOperation choice:
                    return ValueOf(choice.Value, frame);
                case ISwitchOperation choice:
                    return ValueOf(choice.Value, frame);
                case IVariableDeclarationOperation or IBlockOperation:
                    return default;
            }
        }

        return default;
    }

    private CodeValue ValueOfParameter(IParameterReferenceOperation reference, CallFrame frame)
    {
        if (frame.Arguments.TryGetValue(reference.Parameter.OriginalDefinition, out CodeValue argument))
        {
            return argument;
        }

        // A lambda that is passed to a collection's method gets its elements.
        IOperation? lambda = reference.AndAncestors().FirstOrDefault(each => each is IAnonymousFunctionOperation { Symbol: var symbol } && symbol.Is(reference.Parameter.ContainingSymbol));
        return lambda?.Parent?.Parent?.Parent is IInvocationOperation { TargetMethod.Name: not "Aggregate" } call && call.TargetMethod.IsIn("System")
            ? OwnerOf(call, frame).Part
            : default;
    }

    private static IEnumerable<IMethodSymbol?> Accessors(IPropertyReferenceOperation reference) => reference.Assignment() switch
    {
        null => [reference.Property.GetMethod],
        ISimpleAssignmentOperation or IDeconstructionAssignmentOperation => [reference.Property.SetMethod],
        _ => [reference.Property.GetMethod, reference.Property.SetMethod],
    };

    private IEnumerable<CallFrame> Call(IMethodSymbol? method, IOperation? instance, ImmutableArray<IArgumentOperation> arguments, CallFrame frame)
    {
        if (method is null)
        {
            return [];
        }

        if (method.MethodKind == MethodKind.LocalFunction)
        {
            return Enter(method, frame, arguments, frame);
        }

        CodeValue receiver = ValueOf(instance, frame);
        bool isVirtual = (method.IsAbstract || method.IsVirtual || method.IsOverride) && instance?.Syntax is not Microsoft.CodeAnalysis.CSharp.Syntax.BaseExpressionSyntax;
        INamedTypeSymbol? exact = receiver.IsMachine ? machine : receiver.Created;
        IEnumerable<IMethodSymbol> targets = !isVirtual ? [method] : exact is not null ? [exact.Implementation(method)] : code.OverridesOf(method);
        return targets.SelectMany(
            target => Enter(target, new CallFrame(frame.Body, receiver) { BuildsMachine = frame.BuildsMachine },
                arguments, frame));
    }

    private IEnumerable<CallFrame> Enter(IMethodSymbol method, CallFrame callee, ImmutableArray<IArgumentOperation> arguments, CallFrame caller)
    {
        IReadOnlyList<IOperation> bodies = code.BodiesOf(method);
        CallFrame bound = bodies.Count == 0 ? callee : Bind(method, callee, arguments, caller);
        return bodies.Select(body => bound with { Body = body });
    }

    private CallFrame Bind(IMethodSymbol method, CallFrame callee, ImmutableArray<IArgumentOperation> arguments, CallFrame caller)
    {
        ImmutableArray<IParameterSymbol> parameters = (method.OriginalDefinition.PartialImplementationPart ?? method.OriginalDefinition).Parameters;
        foreach (IArgumentOperation argument in arguments)
        {
            if (argument.Parameter?.Ordinal is { } index && index >= 0 && index < parameters.Length && ValueOf(argument.Value, caller) is { IsKnown: true } value)
            {
                callee = callee with { Arguments = callee.Arguments.SetItem(parameters[index], value) };
            }
        }

        return callee;
    }

    private IEnumerable<CallFrame> Construct(IObjectCreationOperation creation, CallFrame frame)
    {
        if (creation is not { Constructor: { } constructor, Type: INamedTypeSymbol type } || !code.Declares(type))
        {
            return [];
        }

        var fresh = new CallFrame(frame.Body, new CodeValue { Created = type }) { BuildsMachine = frame.BuildsMachine || Machine.IsMachine(type) };
        CallFrame callee = Bind(constructor, fresh, creation.Arguments, frame);
        ISymbol?[] replaced = [.. creation.Initializer?.Initializers.OfType<ISimpleAssignmentOperation>().Select(each => each.Target.Member()) ?? []];

        // A constructor that is not written out still calls that of its base class.
        IMethodSymbol? written = code.BodiesOf(constructor).Count > 0 ? constructor : type.BaseType.AndBases()
            .SelectMany(each => each.InstanceConstructors).FirstOrDefault(each => each is { Parameters.IsEmpty: true, IsImplicitlyDeclared: false });
        return type.AndBases().SelectMany(code.InitializersOf).Where(initializer => !replaced.Any(member => member.Is(initializer.InitializedMember())))
            .Concat(code.BodiesOf(written)).Select(body => callee with { Body = body });
    }

    /// <summary>The lambdas and method groups that the machine's constructors put into a field, such as a table of handlers.</summary>
    private IEnumerable<CallFrame> StoredLambdas(IInvocationOperation call, CallFrame frame) =>
        ValueOf(call.Instance, frame).Field is { IsStatic: false } field
        ? field.ContainingType.InstanceConstructors.SelectMany(code.BodiesOf).SelectMany(body => body.Walk()).OfType<IExpressionStatementOperation>()
            .Where(statement => statement.Walk().Any(each => field.Is(each.Member())))
            .SelectMany(statement => statement.Walk().OfType<IDelegateCreationOperation>())
            .Select(created => new CallFrame(created, CodeValue.Machine))
        : [];
}
