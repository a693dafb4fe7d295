using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace ActorPhysics.Analyzers.Code;

/// <summary>Finds the code of symbols. Generated code and other projects are opaque. It binds only what is asked for.</summary>
internal sealed class SourceCode(Compilation compilation, CancellationToken cancellation)
{
    private static readonly string[] GeneratedSuffixes = [".g.cs", ".generated.cs", ".designer.cs"];

    private readonly Dictionary<SyntaxTree, SemanticModel?> _models = [];
    private readonly Dictionary<ISymbol, IOperation[]> _bodies = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<ISymbol, IMethodSymbol[]> _overrides = new(SymbolEqualityComparer.Default);
    private readonly Dictionary<IOperation, ILookup<ISymbol?, IOperation>> _variables = [];

    public CancellationToken Cancellation => cancellation;

    public IReadOnlyList<INamedTypeSymbol> Types => field ??= [.. TypesIn(compilation.Assembly.GlobalNamespace)];

    /// <summary>A method's body, or the initializer of a field or property; empty if there is none to be seen.</summary>
    public IReadOnlyList<IOperation> BodiesOf(ISymbol? symbol)
    {
        if (symbol is null or { IsImplicitlyDeclared: true, Kind: not SymbolKind.Method })
        {
            return [];
        }

        symbol = symbol.OriginalDefinition;
        if (!_bodies.TryGetValue(symbol, out IOperation[]? bodies))
        {
            _bodies[symbol] = bodies = [.. ((symbol as IMethodSymbol)?.PartialImplementationPart ?? symbol).DeclaringSyntaxReferences
                .Select(reference => BodyOf(reference.GetSyntax(cancellation), symbol)).OfType<IOperation>()];
        }

        return bodies;
    }

    public IEnumerable<IOperation> InitializersOf(INamedTypeSymbol type) =>
        type.GetMembers().Where(member => member is { IsStatic: false, Kind: SymbolKind.Field or SymbolKind.Property }).SelectMany(BodiesOf);

    public bool Declares(ISymbol symbol) => symbol.OriginalDefinition.DeclaringSyntaxReferences.Any(reference => ModelOf(reference.SyntaxTree) is not null);

    /// <summary>The methods that a virtual call of one of this compilation's methods may run.</summary>
    public IReadOnlyList<IMethodSymbol> OverridesOf(IMethodSymbol method)
    {
        if (!_overrides.TryGetValue(method.OriginalDefinition, out IMethodSymbol[]? found))
        {
            _overrides[method.OriginalDefinition] = found = !Declares(method) ? [] : [.. Types
                .Where(type => type.TypeKind != TypeKind.Interface && type.Inherits(method.ContainingType))
                .Select(type => type.Implementation(method).OriginalDefinition).Append(method.OriginalDefinition).Distinct<IMethodSymbol>(SymbolEqualityComparer.Default)];
        }

        return found;
    }

    /// <summary>The field, automatic property or captured parameter of a primary constructor that an expression names.</summary>
    public ISymbol? StorageOf(IOperation operation) => operation switch
    {
        IFieldReferenceOperation { Field: { IsConst: false } field } => (field.AssociatedSymbol ?? field).OriginalDefinition,
        IPropertyReferenceOperation { Property: { IsIndexer: false, IsAbstract: false } property } when BodiesOf(property.GetMethod).Count == 0 => property.OriginalDefinition,
        IParameterReferenceOperation { Parameter: var parameter } when IsPrimaryConstructor(parameter.ContainingSymbol)
            && operation.Root() is not (ISymbolInitializerOperation or IConstructorBodyOperation) => parameter.OriginalDefinition,
        _ => null,
    };

    /// <summary>The references to a local or parameter in the member that holds <paramref name="scope"/>, in source order.</summary>
    public IEnumerable<IOperation> ReferencesTo(ISymbol variable, IOperation scope)
    {
        IOperation root = scope.Root();
        if (!_variables.TryGetValue(root, out ILookup<ISymbol?, IOperation>? references))
        {
            _variables[root] = references = root.Descendants().Where(each => each.Variable() is not null)
                .ToLookup(each => each.Variable()?.OriginalDefinition, SymbolEqualityComparer.Default);
        }

        return references[variable.OriginalDefinition];
    }

    /// <summary>The references to a field or property in the whole compilation.</summary>
    public IEnumerable<IOperation> ReferencesTo(ISymbol member) =>
        (member.DeclaredAccessibility == Accessibility.Private ? member.ContainingType.DeclaringSyntaxReferences.Select(each => each.SyntaxTree).Distinct() : compilation.SyntaxTrees)
            .Where(tree => tree.GetText(cancellation).ToString().Contains(member.Name))
            .SelectMany(tree => tree.GetRoot(cancellation).DescendantNodes().OfType<IdentifierNameSyntax>())
            .Where(name => name.Identifier.ValueText == member.Name)
            .Select(name => OperationOf(name.Parent is MemberAccessExpressionSyntax access && access.Name == name ? access : name))
            .OfType<IOperation>()
            .Where(reference => member.Is(reference.Member()));

    /// <summary>Whether anything in the compilation may call the method or refer to it.</summary>
    public bool IsUsed(IMethodSymbol method) => NamesLike(method.Name).Any(name =>
        ModelOf(name.SyntaxTree)?.GetSymbolInfo(name, cancellation) is not { } meant
        || meant.CandidateSymbols.Append(meant.Symbol).Any(method.Is));

    /// <summary>The calls of all methods of this name.</summary>
    public IEnumerable<IInvocationOperation> CallsOf(string method) => NamesLike(method)
        .Select(name => OperationOf(name.FirstAncestorOrSelf<InvocationExpressionSyntax>()))
        .OfType<IInvocationOperation>()
        .Where(call => call.TargetMethod.Name == method);

    /// <summary>For a local that is assigned only where it is declared, that value. Any other expression is returned as it is.</summary>
    public IOperation Origin(IOperation value)
    {
        while (value.WithoutUpcasts() is ILocalReferenceOperation { Local: { IsRef: false } local } use
            && use.Root().Descendants().OfType<IVariableDeclaratorOperation>().FirstOrDefault(each => each.Symbol.Is(local))
                is { Initializer.Value: { } initial }
            && initial.Syntax.Span.End <= use.Syntax.SpanStart
            && !ReferencesTo(local, use).Any(MayBeAssigned))
        {
            value = initial;
        }

        return value.WithoutUpcasts();
    }

    /// <summary>Whether the runtime sees one type in both, whatever their nullable annotations and tuple names.</summary>
    public bool AreSame(ITypeSymbol one, ITypeSymbol other) => compilation.ClassifyCommonConversion(one, other).IsIdentity;

    /// <summary>The operation that declares a local.</summary>
    public IOperation? DeclarationOf(ILocalSymbol local) => local.DeclaringSyntaxReferences.Select(reference => reference.GetSyntax(cancellation))
        .SelectMany(node => node.AncestorsAndSelf()).Select(OperationOf).FirstOrDefault(operation => operation is not null);

    public static bool IsPrimaryConstructor(ISymbol symbol) => symbol is IMethodSymbol { MethodKind: MethodKind.Constructor }
        && symbol.DeclaringSyntaxReferences.Any(reference => reference.GetSyntax() is TypeDeclarationSyntax);

    private static bool MayBeAssigned(IOperation variable) => variable.Assignment() is not null
        || variable.Parent is IArgumentOperation { Parameter.RefKind: RefKind.Ref or RefKind.Out }
        || variable.Syntax.Parent is RefExpressionSyntax;

    private IEnumerable<SimpleNameSyntax> NamesLike(string text) => compilation.SyntaxTrees
        .Where(tree => tree.GetText(cancellation).ToString().Contains(text))
        .SelectMany(tree => tree.GetRoot(cancellation).DescendantNodes().OfType<SimpleNameSyntax>())
        .Where(name => name.Identifier.ValueText == text);

    private IOperation? BodyOf(SyntaxNode declaration, ISymbol symbol) => declaration switch
    {
        VariableDeclaratorSyntax field => OperationOf(field.Initializer),
        PropertyDeclarationSyntax property => OperationOf(property.Initializer),
        LocalFunctionStatementSyntax => (OperationOf(declaration) as ILocalFunctionOperation)?.Body,
        BaseMethodDeclarationSyntax or AccessorDeclarationSyntax or ArrowExpressionClauseSyntax => OperationOf(declaration),
        TypeDeclarationSyntax when symbol is IMethodSymbol { MethodKind: MethodKind.Constructor, IsImplicitlyDeclared: false } => OperationOf(declaration),
        _ => null,
    };

    private IOperation? OperationOf(SyntaxNode? node) => node is null ? null : ModelOf(node.SyntaxTree)?.GetOperation(node, cancellation);

    private SemanticModel? ModelOf(SyntaxTree tree)
    {
        if (!_models.TryGetValue(tree, out SemanticModel? model))
        {
#pragma warning disable RS1030 // Calls lead into other files, and the analyzer is given no model for those.
            _models[tree] = model = compilation.ContainsSyntaxTree(tree) && !IsGenerated(tree) ? compilation.GetSemanticModel(tree) : null;
#pragma warning restore RS1030
        }

        return model;
    }

    private bool IsGenerated(SyntaxTree tree) => GeneratedSuffixes.Any(suffix => tree.FilePath.EndsWith(suffix, StringComparison.OrdinalIgnoreCase))
        || tree.GetRoot(cancellation).GetLeadingTrivia().Any(trivia => trivia.IsKind(SyntaxKind.SingleLineCommentTrivia) && trivia.ToString().Contains("<auto-generated"));

    private static IEnumerable<INamedTypeSymbol> TypesIn(INamespaceOrTypeSymbol container) => container is INamespaceSymbol space
        ? space.GetMembers().SelectMany(TypesIn)
        : container.GetTypeMembers().SelectMany(TypesIn).Prepend((INamedTypeSymbol)container);
}
