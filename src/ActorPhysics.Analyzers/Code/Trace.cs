using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

internal readonly record struct TracedStep(IOperation Operation, CallFrame Frame);

/// <summary>A change of a field of the machine or of a static field, or of something that it leads to.</summary>
/// <param name="IsInPlace">An object was changed, so whoever else refers to it sees the change.</param>
/// <param name="IsNested">That object is not the one that the field holds, but a part of it.</param>
internal sealed record Write(ISymbol Field, IOperation Site, bool IsInPlace, bool IsNested);

/// <summary>Every operation that a method may run in this compilation, through all its calls.</summary>
internal sealed class Trace
{
    /// <summary>How many different sets of arguments a body is followed with.</summary>
    private const int MostFramesOfBody = 12;

    private readonly ValueFlow _flow;
    private readonly ILookup<ISymbol?, IOperation> _references;

    public Trace(IMethodSymbol? method, IEnumerable<CallFrame> roots, ValueFlow flow)
    {
        (Method, _flow) = (method, flow);
        Dictionary<IOperation, List<CallFrame>> seen = [];
        var pending = new Queue<CallFrame>(roots);
        while (pending.Count > 0)
        {
            flow.Code.Cancellation.ThrowIfCancellationRequested();
            CallFrame frame = pending.Dequeue();
            if (!seen.TryGetValue(frame.Body, out List<CallFrame>? earlier))
            {
                seen[frame.Body] = earlier = [];
            }

            if (earlier.Count < MostFramesOfBody && !earlier.Exists(frame.IsLike))
            {
                earlier.Add(frame);
                Follow(frame, pending);
            }
        }

        _references = Steps.Select(step => step.Operation).Distinct().ToLookup(flow.Code.StorageOf, SymbolEqualityComparer.Default);
    }

    public IMethodSymbol? Method { get; }

    /// <summary>The method's name without that of an interface.</summary>
    public string Name => Method?.Name.Split('.').Last() ?? "";

    public List<TracedStep> Steps { get; } = [];

    public List<Write> Writes { get; } = [];

    /// <summary>Each call that was followed.</summary>
    public HashSet<(IOperation Site, IOperation Body)> Calls { get; } = [];

    /// <summary>The machine itself is handed to code that cannot be seen, which may read or set any field.</summary>
    public bool LosesSight { get; private set; }

    /// <summary>The references to a field, of any instance.</summary>
    public IEnumerable<IOperation> ReferencesTo(ISymbol field) => _references[field.OriginalDefinition];

    private void Follow(CallFrame frame, Queue<CallFrame> pending)
    {
        foreach (IOperation operation in frame.Body.Walk())
        {
            Steps.Add(new TracedStep(operation, frame));
            Writes.AddRange(Mutations.Of(operation).Select(mutation => Resolve(mutation, operation, frame)).OfType<Write>());
            CallFrame[] callees = [.. _flow.CalleesOf(operation, frame)];
            foreach (CallFrame callee in callees)
            {
                Calls.Add((operation, callee.Body));
                pending.Enqueue(callee);
            }

            LosesSight |= operation is IInvalidOperation || HandsOverMachine(operation, frame, isFollowed: callees.Length > 0);
            if (_flow.Code.StorageOf(operation) is { IsStatic: true } shared && !shared.IsMarkedNotState() && !Logging.IsInLogCall(operation))
            {
                foreach (IOperation initializer in InitializersOf(shared))
                {
                    pending.Enqueue(new CallFrame(initializer, default) { BuildsMachine = frame.BuildsMachine });
                }
            }
        }
    }

    private IEnumerable<IOperation> InitializersOf(ISymbol shared) => _flow.Code.BodiesOf(shared).Concat(shared.ContainingType.StaticConstructors
        .SelectMany(_flow.Code.BodiesOf).SelectMany(body => body.Walk()).OfType<ISimpleAssignmentOperation>().Where(assignment => shared.Is(assignment.Target.Member())));

    private bool HandsOverMachine(IOperation operation, CallFrame frame, bool isFollowed) => operation switch
    {
        IInvocationOperation { TargetMethod.Name: "GetType" or "ThrowIf" } => false,
        IInvocationOperation call => !isFollowed && call.Arguments.Select(each => each.Value).Append(call.Instance).Any(each => _flow.ValueOf(each, frame).IsMachine),
        IObjectCreationOperation creation => !(creation.Type is INamedTypeSymbol type && Machine.IsMachine(type))
            && creation.Arguments.Any(each => _flow.ValueOf(each.Value, frame).IsMachine),
        _ => false,
    };

    private Write? Resolve(Mutation mutation, IOperation site, CallFrame frame)
    {
        if (mutation.IsInPlace)
        {
            return InPlace(_flow.ValueOf(mutation.Target, frame), site);
        }

        IOperation target = mutation.Target.Unconverted();
        if (target is ILocalReferenceOperation { Local.IsRef: true } alias)
        {
            return _flow.Code.DeclarationOf(alias.Local) is IVariableDeclaratorOperation { Initializer.Value: { } aliased } && !aliased.Walk().Any(each => each is ILocalReferenceOperation { Local.IsRef: true })
                ? Resolve(new Mutation(aliased, IsInPlace: false), site, frame)
                : null;
        }

        ISymbol? storage = _flow.Code.StorageOf(target);
        if (storage is null && (target.Receiver() is null || _flow.CalleesOf(target, frame).Any()))
        {
            // A local, or a setter whose body is followed.
            return null;
        }

        CodeValue owner = storage is { IsStatic: true } ? default : _flow.OwnerOf(target, frame);
        if (storage is not null && (storage.IsStatic || owner.IsMachine))
        {
            return new Write(storage, site, IsInPlace: false, IsNested: false);
        }

        return storage?.IsMarkedNotState() == true ? null : target.Receiver() switch
        {
            IInstanceReferenceOperation { Type.IsValueType: true } => InPlace(owner, site) is { } write ? write with { IsInPlace = false } : null,
            { Type: { IsValueType: true, IsRefLikeType: false } } whole => Resolve(new Mutation(whole, IsInPlace: false), site, frame),
            _ => InPlace(owner, site),
        };
    }

    private static Write? InPlace(CodeValue changed, IOperation site) =>
        changed is { Field: { } field, IsCopy: false } ? new Write(field, site, IsInPlace: true, changed.IsNested) : null;
}
