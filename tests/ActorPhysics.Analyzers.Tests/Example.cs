using ActorPhysics.Testing;

namespace ActorPhysics.Analyzers.Tests;

/// <summary>Wraps a few lines into a machine. A finding is expected at each <c>[|span|]</c>, and nowhere else.</summary>
internal static class Example
{
    private const string Usings = """
        using System.Buffers;
        using System.Diagnostics;
        using System.Diagnostics.Metrics;
        using System.Runtime.InteropServices;
        using System.Security.Cryptography;
        using System.Text;
        using ActorPhysics.Core.Space;
        using Microsoft.Extensions.Logging;
        using Base = ActorPhysics.Actors.StateMachines.StateMachine<string, object?, string, object?>;
        """;

    /// <summary>A machine whose snapshot holds all its fields, with these statements in Apply.</summary>
    public static string Applying(string statements, string members = "") => Machine($$"""
        {{members}}
        public override object? Apply(in ApplyContext context, string command) { {{statements}} return null; }
        public override IStateCapture Capture() => StateCapture.JsonNow(this);
        public override void Restore(Stream snapshot) => GC.KeepAlive(this);
        """);

    /// <summary>A machine with these members. The methods that they leave out do nothing.</summary>
    public static string Machine(string members, string header = "class M : Base")
    {
        string Unless(string name, string method) => members.Contains($" {name}(", StringComparison.Ordinal) ? "" : method;
        return $$"""
            {{header}}
            {
                {{members}}
                {{Unless("Apply", "public override object? Apply(in ApplyContext context, string command) => null;")}}
                {{Unless("Query", "public override object? Query(string query) => null;")}}
                {{Unless("Capture", "public override IStateCapture Capture() => StateCapture.Json(0);")}}
                {{Unless("Restore", "public override void Restore(Stream snapshot) { }")}}
            }
            """;
    }

    public static string Source(string marked) => $"{Usings}\n{Marks.Remove(marked)}";

    public static async Task VerifyAsync(string rule, params string[] files) =>
        Marks.AssertFound(rule, files, await MachineSource.AnalyzeAsync([.. files.Select(Source)]));
}
