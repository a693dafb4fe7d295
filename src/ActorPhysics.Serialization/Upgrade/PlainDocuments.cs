using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;

namespace ActorPhysics.Serialization.Upgrade;

/// <summary>
/// Release 0.3.0 wrote no fields while the members without a setter had their initial values. That JSON may show only part of such a value: a tuple
/// is <c>{}</c>, and a view does not say whose view it is. So an initial value that looks like the stored one is kept.
/// </summary>
internal sealed class PlainDocuments(StoredTypes types)
{
    private const string Computed = "\0computed";

    private readonly JsonSerializerOptions _plain = OptionsOf(JsonForm.Plain, types.Contract);
    private readonly JsonSerializerOptions _values = OptionsOf(JsonForm.Values, types.Contract);

    public bool IsRebuilt(JsonElement stored, JsonTrailer trailer, JsonPropertyInfo property, object owner)
    {
        bool isRebuilt = false;
        if (property.CustomConverter is null)
        {
            using var document = new DocumentContext(trailer);
            JsonSerializerOptions options = trailer.Form == JsonForm.Plain ? _plain : _values;
            _ = RoundTrip.Attempt(() =>
                isRebuilt = LooksLike(JsonSerializer.SerializeToElement(property.Get!(owner), property.PropertyType, options), stored));
        }

        return isRebuilt;
    }

    private static JsonSerializerOptions OptionsOf(JsonForm form, JsonContract contract) => new(contract.OptionsOf(form))
    {
        TypeInfoResolver = contract.OptionsOf(form).TypeInfoResolver!.WithAddedModifier(info => HideComputed(info, contract)),
    };

    private static bool LooksLike(JsonElement initial, JsonElement stored) => initial.ValueKind switch
    {
        _ when IsComputed(initial) => true,
        _ when IsWrappedForItsId(stored) => LooksLike(initial, stored.GetProperty("$values")),
        _ when initial.ValueKind != stored.ValueKind => false,
        JsonValueKind.Array => initial.GetArrayLength() == stored.GetArrayLength()
            && initial.EnumerateArray().Zip(stored.EnumerateArray()).All(pair => LooksLike(pair.First, pair.Second)),
        JsonValueKind.Object => initial.EnumerateObject().All(each => IsComputed(each.Value) || stored.TryGetProperty(each.Name, out _))
            && stored.EnumerateObject().Where(each => each.Name is not (StoredObject.IdName or "$id"))
                .All(each => initial.TryGetProperty(each.Name, out JsonElement own) && LooksLike(own, each.Value)),
        JsonValueKind.String => JsonElement.DeepEquals(initial, stored),
        _ => initial.GetRawText() == stored.GetRawText(),
    };

    private static bool IsWrappedForItsId(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty("$comparer", out JsonElement name) && name.ValueKind == JsonValueKind.Null;

    private static bool IsComputed(JsonElement value) => value.ValueKind == JsonValueKind.String && value.ValueEquals(Computed);

    private static void HideComputed(JsonTypeInfo info, JsonContract contract)
    {
        TypeShape shape = contract.ShapeOf(info.Type);
        for (int i = 0; i < info.Properties.Count && !TypeShape.IsBaseLibrary(info.Type); i++)
        {
            JsonPropertyInfo property = info.Properties[i];
            if (property.Get is not null && !shape.Restores(property) && !shape.Fields.Any(each => each.WrittenOnlyAs == property.Name))
            {
                JsonPropertyInfo hidden = info.CreateJsonPropertyInfo(typeof(string), property.Name);
                hidden.Get = static _ => Computed;
                info.Properties[i] = hidden;
            }
        }
    }
}
