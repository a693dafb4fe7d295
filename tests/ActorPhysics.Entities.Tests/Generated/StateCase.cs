using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace ActorPhysics.Entities.Tests.Generated;

internal enum Edit
{
    Accessibility,
    Initializer,
    MoveToBase,
    DeclaredRename,
    Widen,
    Add,
    Remove,
    UndeclaredRename,
    Narrow,
}

/// <summary>A random state class with its values, in one build and after an edit to one member.</summary>
internal sealed class StateCase
{
    private const string Usings = """
        using System; using System.Collections.Generic; using System.Collections.Immutable; using System.Numerics;
        using System.Text.Json.Serialization; using ActorPhysics.Wire.Machines; using ActorPhysics.Entities.Tests.Generated;
        """;

    // {A} stands for the attributes, {T} the type, {N} the name, {n} the name of a field, and {I} the initial value.
    private static readonly string[] Styles =
    [
        "{A} public {T} {N} { get; set; } = {I};",
        "{A} public {T} {N} { get; set; } = {I};",
        "{A} public {T} {N} { get; init; } = {I};",
        "{A} public {T} {N} { get; private set; } = {I};",
        "{A} [JsonInclude] public {T} {N} { get; private set; } = {I};",
        "{A} public {T} {N} { get; } = {I};",
        "{A} internal {T} {N} { get; set; } = {I};",
        "{A} public {T} {N} { private get; set; } = {I};",
        "{A} public {T} {N} { get; set { GC.KeepAlive(value); field = value; } } = {I};",
        "{A} public {T} {N} = {I};",
        "{A} public readonly {T} {N} = {I};",
        "{A} private {T} _{n} = {I};",
        "{A} private readonly {T} {n} = {I}; public {T} {N} => {n};",
        "{A} private {T} _{n} = {I}; public {T} {N} => _{n};",
        "private {T} _{n} = {I}; {A} public {T} {N} { get => _{n}; set => _{n} = value; }",
    ];

    private readonly Random _random;
    private readonly List<Declaration> _members = [];
    private readonly Declaration _target;
    private readonly Declaration? _edited;

    public StateCase(int seed)
    {
        Seed = seed;
        _random = new Random(seed);
        AddMembers("State", depth: 0);
        _target = Pick(_members);
        Edit = _random.Next(3) == 0 ? Edit.Accessibility : Pick(Enum.GetValues<Edit>());
        _edited = Edit switch
        {
            Edit.Initializer => _target with { Initial = Pick(_target.Kind.Values) },
            Edit.MoveToBase => _target with { IsInBase = !_target.IsInBase },
            Edit.DeclaredRename => _target with { Suffix = "Renamed", DeclaresRename = true, Style = Pick(Styles) },
            Edit.UndeclaredRename => _target with { Suffix = "Renamed" },
            Edit.Widen when _target.Kind.Wider is { } type => Retyped(type),
            Edit.Narrow when _target.Kind.Narrower is { } type => Retyped(type),
            Edit.Add or Edit.Remove => null,
            _ => _target with { Style = Pick(Styles) },
        };
    }

    public int Seed { get; }

    public Edit Edit { get; }

    /// <summary>The name of the member that is edited, in capitals.</summary>
    public string Member => _target.Name;

    public string Source => Edit == Edit.Add ? Build("Before", null) + Build("After", _target) : Build("Before", _target) + Build("After", _edited);

    public static Assembly Compile(IEnumerable<StateCase> cases) => Compile(cases.Select(each => Usings + each.Source), OptimizationLevel.Debug);

    public static Assembly Compile(IEnumerable<string> sources, OptimizationLevel level)
    {
        string[] libraries = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        using var image = new MemoryStream();
        EmitResult result = CSharpCompilation.Create(
            "States",
            sources.Select(each => CSharpSyntaxTree.ParseText(each)),
            libraries.Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, optimizationLevel: level)).Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Where(each => each.Severity == DiagnosticSeverity.Error).Take(5)));
        return Assembly.Load(image.ToArray());
    }

    public Type[] ClassesIn(Assembly compiled) => [compiled.GetType($"Before{Seed}.State")!, compiled.GetType($"After{Seed}.State")!];

    private static string Declare(Declaration member)
    {
        string?[] attributes = [member.Kind.Attribute, member.DeclaresRename ? $"FormerName(\"{member.Name}\")" : null];
        return new System.Text.StringBuilder(member.Style)
            .Replace("{A}", string.Concat(attributes.OfType<string>().Select(each => $"[{each}]")))
            .Replace("{T}", member.Kind.Type)
            .Replace("{N}", member.Name + member.Suffix)
            .Replace("{n}", member.Name.ToLowerInvariant() + member.Suffix)
            .Replace("{I}", member.Initial)
            .AppendLine().ToString();
    }

    private static string Assign(Declaration member) =>
        member.Value is null ? "" : $"{{ {member.Kind.Type} value = {member.Value}; Fields.Set(this, \"{member.Name}\", value); }}\n";

    private T Pick<T>(IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    private Declaration Retyped(string type) => _target with { Kind = new ValueKind(type), Initial = "default", Value = null };

    private void AddMembers(string owner, int depth)
    {
        for (int left = _random.Next(1, 4); left > 0; left--)
        {
            string name = $"M{_members.Count:00}";
            bool isNested = depth < 2 && _random.Next(5) == 0;
            ValueKind kind = isNested ? NestedKind($"Class{name}") : Pick(ValueKind.All);
            string initial = kind.NeedsInitializer || _random.Next(3) > 0 ? Pick(kind.Values) : "default";
            string? value = _random.Next(3) > 0 ? Pick(kind.Values) : null;
            _members.Add(new Declaration(owner, name, kind, Pick(Styles), initial, value, IsInBase: _random.Next(4) == 0));
            if (isNested)
            {
                AddMembers($"Class{name}", depth + 1);
            }
        }
    }

    private ValueKind NestedKind(string type)
    {
        string filled = $"({type})new {type}().Fill()";
        return Pick<ValueKind>(
        [
            new(type, "new()", filled),
            new($"List<{type}>", "[]", $"[{filled}, new()]"),
            new($"Dictionary<string, {type}>", "new()", $"new() {{ [\"a\"] = {filled} }}"),
        ]);
    }

    private string Build(string name, Declaration? target) =>
        string.Concat(_members.GroupBy(each => each.Owner, StringComparer.Ordinal).Select(owned => BuildClass(name, owned, target)));

    private string BuildClass(string name, IGrouping<string, Declaration> owned, Declaration? target)
    {
        Declaration[] members = [.. owned.Select(each => each == _target ? target : each).OfType<Declaration>()];
        return $$"""
            namespace {{name}}{{Seed}} {
            public abstract class {{owned.Key}}Base : GeneratedState { {{string.Concat(members.Where(each => each.IsInBase).Select(Declare))}} }
            public class {{owned.Key}} : {{owned.Key}}Base {
            {{string.Concat(members.Where(each => !each.IsInBase).Select(Declare))}}
            public int Computed{{name}} => {{(Seed % 10 == 0 ? "throw new DivideByZeroException()" : "Visits + 1")}};
            public override object Fill() { {{string.Concat(members.Select(Assign))}} return this; } } }

            """;
    }

    /// <param name="Value">Null if the member keeps its initial value.</param>
    private sealed record Declaration(string Owner, string Name, ValueKind Kind, string Style, string Initial, string? Value, bool IsInBase)
    {
        public string Suffix { get; init; } = "";

        public bool DeclaresRename { get; init; }
    }
}
