using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace ActorPhysics.Nodes.Configuration.Hocon;

/// <summary>Reads and edits resolved values by dotted paths.</summary>
internal static class HoconTree
{
    public static HoconValue? Find(this HoconValue root, string path) =>
        path.Split('.').Aggregate((HoconValue?)root, (value, key) => value is HoconObject section && section.TryGet(key, out HoconField? field) ? field.Value : null);

    public static string? TextAt(this HoconValue root, string path) => (root.Find(path) as HoconScalar)?.Text;

    /// <summary>A copy with the value at the path replaced, or removed if it is null. A path through something other than an object changes nothing.</summary>
    public static HoconObject With(this HoconObject root, string path, HoconValue? value)
    {
        string[] keys = path.Split('.', 2);
        if (keys.Length == 2)
        {
            HoconValue child = root.Find(keys[0]) ?? new HoconObject(root.Location, []);
            value = (child as HoconObject)?.With(keys[1], value) ?? child;
        }

        IEnumerable<HoconField> others = root.Fields.Where(field => field.Key != keys[0]);
        return new HoconObject(root.Location, value is null ? others : others.Append(new HoconField(keys[0], value.Location, value)));
    }

    /// <summary>Every value that is not an object, with its path.</summary>
    public static IEnumerable<(string Path, HoconValue Value)> Leaves(this HoconValue value, string path) =>
        value is HoconObject section ? section.Fields.SelectMany(field => field.Value.Leaves($"{path}.{field.Key}")) : [(path, value)];

    public static string Render(this HoconValue? value) => value switch
    {
        HoconObject section => $"{{ {string.Join(", ", section.Fields.Select(field => $"{Quote(field.Key)} = {field.Value.Render()}"))} }}",
        HoconArray list => $"[{string.Join(", ", list.Items.Select(Render))}]",
        HoconScalar scalar => Quote(scalar.Text),
        _ => "null",
    };

    /// <summary>Any text as a string for our parser and for Akka's.</summary>
    public static string Quote(string text) => $"\"{JsonEncodedText.Encode(Encoding.UTF8.GetBytes(text), JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}
