using System.Reflection;
using System.Text.Json.Nodes;

namespace ActorPhysics.Serialization;

/// <summary>Migration steps whose reach is known, to check that <see cref="StepReach"/> works on this runtime. They never run.</summary>
internal static class StepProbes
{
    public static bool AreReadBy(Func<MethodInfo, string[]?> infer)
    {
        return NamesIn(UseConstants) is ["a", "b", "c"] && NamesIn(ComputeName) is null && NamesIn(Climb) is null && NamesIn(Clear) is null;

        string[]? NamesIn(Action<JsonObject> step) => infer(step.Method);
    }

    private static void UseConstants(JsonObject json) => Set(json, json.Remove("a") ? "b" : "c");

    private static void ComputeName(JsonObject json) => Set(json, json["a"]!.ToString());

    private static void Climb(JsonObject json) => json["a"]!.Parent!["b"] = null;

    private static void Clear(JsonObject json) => json.Clear();

    private static void Set(JsonObject json, string name) => json[name] = null;
}
