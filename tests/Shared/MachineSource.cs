using ActorPhysics.Analyzers;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Testing;

/// <summary>Runs the analyzer on source text, compiled against the assemblies of the test.</summary>
internal static class MachineSource
{
    private const string Usings = """
        global using System;
        global using System.Collections.Concurrent;
        global using System.Collections.Generic;
        global using System.Collections.Immutable;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using ActorPhysics.Actors.StateMachines;
        """;

    private static readonly CSharpCompilation Empty = CSharpCompilation.Create(
        "Machines",
        [CSharpSyntaxTree.ParseText(Usings)],
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(path => MetadataReference.CreateFromFile(path)),
        new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));

    public static Compilation Compile(params IEnumerable<string> files) =>
        Empty.AddSyntaxTrees(files.Select((text, index) => CSharpSyntaxTree.ParseText(text, path: $"File{index}.cs")));

    /// <summary>The findings in files that must compile.</summary>
    public static Task<Diagnostic[]> AnalyzeAsync(params string[] files)
    {
        Compilation compilation = Compile(files);
        Assert.Empty(compilation.GetDiagnostics().Where(diagnostic => diagnostic.Severity == DiagnosticSeverity.Error).Select(error => error.ToString()).ToArray());
        return AnalyzeAsync(compilation);
    }

    public static async Task<Diagnostic[]> AnalyzeAsync(Compilation compilation) =>
        [.. (await compilation.WithAnalyzers([new MachineAnalyzer()], new AnalyzerOptions([])).GetAnalyzerDiagnosticsAsync()).OrderBy(found => found.Id, StringComparer.Ordinal)];
}
