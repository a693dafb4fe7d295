using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using ActorPhysics.Cli.Bench;

namespace ActorPhysics.Cli;

/// <summary>What commands print with <c>--json</c>. None of it needs reflection, which the Native AOT build lacks.</summary>
internal static class JsonText
{
    private static readonly JsonSerializerOptions Indented = new(JsonSerializerDefaults.Web) { WriteIndented = true };

    /// <summary>The flag takes no value, so that it does not consume a following argument <c>true</c> or <c>false</c>.</summary>
    public static Option<bool> Option(string description = "Print JSON.") => new("--json") { Description = description, Arity = ArgumentArity.Zero };

    public static void Print(JsonNode node) => Console.WriteLine(node.ToJsonString(Indented));

    public static JsonArray ArrayOf<T>(IEnumerable<T> items, Func<T, JsonNode?> shape) => new([.. items.Select(shape)]);
}

/// <summary>Reports that are one line of JSON.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(LoadReport))]
[JsonSerializable(typeof(IdleReport))]
internal sealed partial class ReportJson : JsonSerializerContext;
