using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

/// <summary>Updates and values as the command line reads and prints them.</summary>
internal static class CrdtText
{
    private const int ExcerptLength = 40;

    private static readonly (string Type, string Operations)[] Forms =
    [
        (CrdtTypes.GrowOnlyCounter, "increment [N]"),
        (CrdtTypes.Counter, "increment [N], decrement [N]"),
        (CrdtTypes.Flag, "enable, disable"),
        (CrdtTypes.GrowOnlySet, "add ELEMENT"),
        (CrdtTypes.Set, "add ELEMENT, remove ELEMENT"),
        (CrdtTypes.Register, "assign VALUE"),
        (CrdtTypes.MultiValueRegister, "assign VALUE"),
    ];

    /// <summary>One line per type, with its operations.</summary>
    public static string Usage => string.Join('\n', Forms.Select(form => $"{form.Type}: {form.Operations}"));

    /// <summary>Resolves the common names of the built-in types, such as <c>counter</c> and <c>orswot</c>.</summary>
    public static string TypeNamed(string name) => name switch
    {
        "g-counter" => CrdtTypes.GrowOnlyCounter,
        "counter" or "pn-counter" => CrdtTypes.Counter,
        "flag" or "ew-flag" => CrdtTypes.Flag,
        "g-set" => CrdtTypes.GrowOnlySet,
        "set" or "or-set" or "orswot" => CrdtTypes.Set,
        "register" or "lww-register" => CrdtTypes.Register,
        "mv-register" => CrdtTypes.MultiValueRegister,
        _ => name,
    };

    /// <param name="type">Any name that is not built in counts as a registered type, and the node refuses it if it is unknown.</param>
    /// <param name="operation">For a registered type, the update's JSON.</param>
    public static bool TryParse(
        string key, string type, string operation, string? argument, [NotNullWhen(true)] out CrdtUpdate? update, [NotNullWhen(false)] out string? error)
    {
        type = TypeNamed(type);
        bool isAmount = long.TryParse(argument ?? "1", NumberStyles.None, CultureInfo.InvariantCulture, out long amount);
        update = (type, operation, argument) switch
        {
            (CrdtTypes.GrowOnlyCounter, "increment", _) when isAmount => CrdtUpdate.Grow(key, amount),
            (CrdtTypes.Counter, "increment", _) when isAmount => CrdtUpdate.Increment(key, amount),
            (CrdtTypes.Counter, "decrement", _) when isAmount => CrdtUpdate.Decrement(key, amount),
            (CrdtTypes.Flag, "enable", null) => CrdtUpdate.Enable(key),
            (CrdtTypes.Flag, "disable", null) => CrdtUpdate.Disable(key),
            (CrdtTypes.GrowOnlySet, "add", { } element) => CrdtUpdate.Include(key, element),
            (CrdtTypes.Set, "add", { } element) => CrdtUpdate.Add(key, element),
            (CrdtTypes.Set, "remove", { } element) => CrdtUpdate.Remove(key, element),
            (CrdtTypes.Register or CrdtTypes.MultiValueRegister, "assign", { } value) => CrdtUpdate.Put(key, value) with { Type = type },
            _ when CrdtTypes.IsBuiltIn(type) => null,
            _ => new CrdtUpdate(key, type, CrdtOperation.Custom) { Value = Encoding.UTF8.GetBytes($"{operation} {argument}".TrimEnd()) },
        };
        error = update is not null ? null : type switch
        {
            CrdtTypes.Any => "The type is missing.",
            CrdtTypes.Map => "To update a map, name a field and that field's type.",
            CrdtTypes.Escrow => "An escrow pool is updated through EscrowClient.",
            _ => $"'{$"{operation} {argument}".TrimEnd()}' is not an update of the type {type}, which takes: {Forms.First(form => form.Type == type).Operations}."
                + (type is CrdtTypes.Counter or CrdtTypes.GrowOnlyCounter && !isAmount ? $" N is a whole number from 0 to {long.MaxValue}." : ""),
        };
        return update is not null;
    }

    internal static string Printable(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : $"0x{Convert.ToHexStringLower(bytes)}";

    internal static string Excerpt(ReadOnlySpan<byte> bytes) => bytes.Length <= ExcerptLength ? Printable(bytes).ReplaceLineEndings(" ") : $"({bytes.Length} bytes)";

    internal static string Json(CrdtValue value) => value.Type switch
    {
        CrdtTypes.GrowOnlyCounter or CrdtTypes.Counter => value.Number.ToString(CultureInfo.InvariantCulture),
        CrdtTypes.Flag => value.Flag ? "true" : "false",
        CrdtTypes.GrowOnlySet or CrdtTypes.Set => $"[{string.Join(',', value.Elements.Select(Quote))}]",
        CrdtTypes.MultiValueRegister => $"[{string.Join(',', value.Values.Select(each => Quote(Printable(each.Span))))}]",
        CrdtTypes.Map => $"{{{string.Join(',', value.Fields.Select(each => $"{Quote(each.Key)}:{Json(each.Value)}"))}}}",
        CrdtTypes.Escrow => string.Create(CultureInfo.InvariantCulture, $"{{\"spent\":{value.Number}}}"),
        _ when value.Values.Count == 0 => "null",
        not CrdtTypes.Register when IsJson(value.Bytes) => value.Text!.TrimEnd(),
        _ => Quote(Printable(value.Bytes.Span)),
    };

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).Value}\"";

    private static bool IsJson(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            JsonDocument.Parse(bytes).Dispose();
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
