using System.Reflection;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.CodeAnalysis;

namespace ActorPhysics.Entities.Tests;

/// <summary>Which new migration steps outdate the index on a member "key". Each case is the body of a step.</summary>
public sealed class StepReachTests
{
    private static readonly string[] Harmless =
    [
        """json["currency"] = "EUR";""",
        """json["currency"] ??= "EUR";""",
        """json["cents"] = (long)(((decimal?)json["euros"] ?? 0) * 100); json.Remove("euros");""",
        """var words = ((string)json["name"] ?? "").Split(' '); json["last"] = words.ElementAtOrDefault(1) ?? $"{words.Length}";""",
        """foreach (var line in json["lines"].AsArray()) { line["key"] = line["count"].GetValue<int>(); }""",
        """json["sum"] = json["lines"]?.AsArray().Sum(line => (int)line["cents"]);""",
        """if (json.TryGetPropertyValue("a", out var a)) json.Add("b", (int)a switch { 1 => "x", 2 => "y", 3 => "z", _ => "" });""",
        """try { json["a"] = int.Parse((string)json["a"]); } catch (FormatException) { json["a"] = 0; }""",
        """json["address"] = new JsonObject { ["key"] = json["street"]?.DeepClone() };""",
        """Rename(json, "a", "b");""",
    ];

    private static readonly string[] Outdating =
    [
        """json["key"] = "";""",
        """json["Key"] = "";""",
        """json["code"] = "";""",
        """json["key"].ReplaceWith("");""",
        """json["ke" + (string)json["a"]] = "";""",
        """json[json.ContainsKey("a") ? "a" : "key"] = "";""",
        """string name = "a"; for (int i = 0; i < 2; i++) { json[name] = ""; name = "key"; }""",
        """string name = "a"; try { json.Remove("b"); } finally { name = "key"; } json[name] = "";""",
        """string name = "a"; try { name = "key"; json.Add("b", 1); name = "a"; } catch { json[name] = ""; }""",
        """try { json.Add("b", 1); } catch when (json.Remove("key")) { }""",
        """string name = "a"; ref string same = ref name; name = "b"; Set(ref same); json[name] = "";""",
        """ref JsonObject same = ref json; same["key"] = "";""",
        """var other = json.ContainsKey("a") ? new JsonObject() : json; other["key"] = "";""",
        """Rename(json, "a", "key");""",
        """Same(json)["key"] = "";""",
        """json.Clear();""",
        """json[0] = "";""",
        """json["a"].Parent["key"] = "";""",
        """json["a"].AsArray().ToList().ForEach(each => each.Root["key"] = "");""",
        """new List<string> { "key" }.ForEach(name => json.Remove(name));""",
        """new JsonObject { ["a"] = json }["a"]["key"] = "";""",
        """foreach (var pair in json.ToArray()) { pair.Value.ReplaceWith(""); }""",
        """((JsonNode)typeof(JsonNode).GetProperty("Parent").GetValue(json["a"]))["key"] = "";""",
    ];

    private static readonly string[] Cases = [.. Harmless, .. Outdating];

    private static readonly Assembly[] Builds = [Compile(OptimizationLevel.Debug), Compile(OptimizationLevel.Release)];

    public static TheoryData<string> Steps => [.. Cases];

    [Theory]
    [MemberData(nameof(Steps))]
    public void An_index_serves_during_the_sweep_unless_the_step_may_reach_its_member(string step) => Assert.All(Builds, build =>
    {
        StampRow stored = StampOf(TypeOf(build, "Plain"));
        EntityType later = TypeOf(build, $"Case{Array.IndexOf(Cases, step)}");

        Assert.Equal(Harmless.Contains(step), later.Indexes[0].Trusts(stored));
        Assert.Equal(Harmless.Contains(step), later.OrderedIndexes[0].Trusts(stored));
        Assert.False(later.Schema.Meanings.All(stored.Fits));
    });

    [Fact]
    public void Only_the_steps_that_a_state_has_yet_to_pass_count()
    {
        StateIndex index = TypeOf(Builds[0], "Both").Indexes[0];

        Assert.True(index.Trusts(StampOf(TypeOf(Builds[0], $"Case{Harmless.Length}"))));
        Assert.False(index.Trusts(StampOf(TypeOf(Builds[0], "Plain"))));
    }

    private static StampRow StampOf(EntityType type) =>
        new() { Stamp = ByteString.CopyFrom(StateStamp.Of(type.WithStamp(ByteString.CopyFromUtf8("{}")).Span)) };

    private static EntityType TypeOf(Assembly build, string name) => new(types: null!, "state", build.GetType(name, throwOnError: true));

    private static Assembly Compile(OptimizationLevel level) => Generated.StateCase.Compile(
        [SourceOf("Plain"), SourceOf("Both", Outdating[0], Harmless[0]), .. Cases.Select((step, i) => SourceOf($"Case{i}", step))], level);

    private static string SourceOf(string name, params string[] steps) => $$"""
        using System; using System.Collections.Generic; using System.Linq; using System.Text.Json.Nodes; using ActorPhysics.Entities;
        using ActorPhysics.Wire.Machines;
        [OrderedIndex(nameof(Key))]
        public class {{name}}
        {
            [Indexed, FormerName("code")] public string Key { get; set; } = "";
            {{string.Concat(steps.Select((body, i) => $"[MigrationStep({i + 1})] static void Step{i}(JsonObject json) {{ {body} }}"))}}
            static void Rename(JsonObject json, string from, string to) { json[to] = json[from]?.DeepClone(); json.Remove(from); }
            static JsonObject Same(JsonObject json) => json;
            static void Set(ref string name) => name = "key";
        }
        """;
}
