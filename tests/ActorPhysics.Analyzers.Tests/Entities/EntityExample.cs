using ActorPhysics.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;

namespace ActorPhysics.Analyzers.Tests.Entities;

/// <summary>Compiles a few lines beside a correct entity, <c>Stock</c>, and compares the findings with their <see cref="Marks"/>.</summary>
internal static class EntityExample
{
    private const string Shop = """
        global using System.Net.Http.Json;
        global using ActorPhysics.Entities;
        global using Microsoft.AspNetCore.Http;
        global using Microsoft.Extensions.Logging;

        public class Data { public int Count { get; set; } public List<int> Items { get; set; } = []; }
        public record Go;
        public record Tick;
        public record Restock(int Count);
        public record Reserve(int Count) : IRequest<int>;
        public record Charge(long Cents) : IRequest<string>;

        public class Stock : Entity<Data>
        {
            public void Handle(Restock restock) => State.Count += restock.Count;
            private Task<int> HandleAsync(Reserve reserve) => Task.FromResult(State.Count -= reserve.Count);
        }
        """;

    /// <summary>An entity with these members, which handles Go.</summary>
    public static string Entity(string members) => Handling("", members);

    /// <summary>An entity whose handler of Go has these statements.</summary>
    public static string Handling(string statements, string members = "") => $$"""
        public class E(EntityClient entities, HttpClient http, ILogger<E> log) : Entity<Data>
        {
            public async Task Handle(Go go) { {{statements}} }
            {{members}}
        }
        """;

    /// <summary>A class that is no entity, with these statements in a method.</summary>
    public static string Calling(string statements, string members = "") => $$"""
        class Caller(EntityClient entities, HttpContext context, HttpClient http)
        {
            async Task RunAsync() { {{statements}} }
            {{members}}
        }
        """;

    public static string Transacting(string statements, string members = "") =>
        Calling($"await entities.TransactAsync(async transaction => {{ {statements} }});", members);

    public static Compilation Compile(params string[] files) => MachineSource.Compile([Shop, .. files.Select(Marks.Remove)]);

    public static Task VerifyAsync(string rule, params string[] files) => VerifyAsync(rule, Compile(files), files);

    public static async Task VerifyAsync(string rule, Compilation compilation, params string[] files)
    {
        Assert.Empty(compilation.GetDiagnostics().Where(each => each.Severity == DiagnosticSeverity.Error).Select(each => each.ToString()).ToArray());
        Marks.AssertFound(rule, files, await AnalyzeAsync(compilation));
    }

    public static async Task<Diagnostic[]> AnalyzeAsync(Compilation compilation) =>
        [.. await compilation.WithAnalyzers([new EntityAnalyzer()], new AnalyzerOptions([])).GetAnalyzerDiagnosticsAsync()];
}
