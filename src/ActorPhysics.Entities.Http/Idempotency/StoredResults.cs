using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.Abstractions;
using Microsoft.AspNetCore.Mvc.Infrastructure;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using HttpJsonOptions = Microsoft.AspNetCore.Http.Json.JsonOptions;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// Stores the result of one transaction where that is no plain data, such as <c>Results.Ok(…)</c>, so that a repeat gets the same response. The
/// declared type decides how it is rebuilt; no type is loaded by a stored name.
/// </summary>
internal sealed class StoredResults(HttpContext http)
{
    private const char Null = 'n';
    private const char Text = 't';
    private const char Response = 'r';
    private const char Fields = 'f';
    private const char Data = 'd';
    private const char Json = 'j';
    private const char Problem = 'p';

    /// <summary>Whether a transaction can store values of the type by itself.</summary>
    public static bool IsPlain(Type type)
    {
        try
        {
            return type != typeof(object) && !IsResult(type) && ValueCodec.Of(type, JsonRole.Reply).Problem is null;
        }
        catch (NotSupportedException)
        {
            return false;
        }
    }

    /// <summary>Controllers and minimal APIs have separate options.</summary>
    public static JsonSerializerOptions JsonOf(HttpContext http) => http.GetEndpoint()?.Metadata.GetMetadata<ActionDescriptor>() is null
        ? http.RequestServices?.GetService<IOptions<HttpJsonOptions>>()?.Value.SerializerOptions ?? JsonSerializerOptions.Web
        : http.RequestServices.GetRequiredService<IOptions<JsonOptions>>().Value.JsonSerializerOptions;

    public static bool IsResponse(string stored) => stored is [Response, ..];

    /// <summary>The size that the limit counts: without the Base64 and the second escapes of the stored form, which every release reads.</summary>
    public static int SizeOf(string stored) => stored switch
    {
        [Response, .. var json] => SizeOf(JsonSerializer.Deserialize<RecordedResult>(json)!),
        [Fields, .. var json] => JsonSerializer.Deserialize<Dictionary<string, string>>(json)!.Values.Sum(SizeOf),
        _ => Encoding.UTF8.GetByteCount(stored),
    };

    private static int SizeOf(RecordedResult response) =>
        JsonEscapes.SizeOf(UnsafeByteOperations.UnsafeWrap(response.Body)) + JsonSerializer.SerializeToUtf8Bytes(response.Headers).Length;

    private static string Compact(string json) => JsonEscapes.Compact(ByteString.CopyFromUtf8(json)).ToStringUtf8();

    private static bool IsResult(Type type) =>
        type.IsAssignableTo(typeof(IResult)) || type.IsAssignableTo(typeof(IActionResult)) || type.IsAssignableTo(typeof(IConvertToActionResult));

    private static IEnumerable<FieldInfo> FieldsOf(Type type) => TypeShape.Lineage(type).SelectMany(each => each.GetFields(TypeShape.Declared));

    private static string NameOf(FieldInfo field) => $"{field.DeclaringType!.Name}.{field.Name}";

    public async Task<string> WriteAsync(object? value, Type declared)
    {
        switch (value)
        {
            case null:
                return $"{Null}";
            case string text:
                return Text + text;
            case IResult or IActionResult when declared.IsAssignableFrom(typeof(RecordedResult)):
                return Response + JsonSerializer.Serialize(await RecordedResult.OfAsync(value, http).ConfigureAwait(false));
            case ProblemDetails when declared == typeof(object):
                // A controller chooses the content type by the class of the value.
                return Problem + WriteJson(value, declared);
            case not null when IsResult(declared):
                return Fields + await WriteFieldsAsync(value, declared).ConfigureAwait(false);
            case not null when IsPlain(declared):
                return Data + ValueCodec.Of(declared, JsonRole.Reply).Encode(value).ToStringUtf8();
            default:
                return Json + WriteJson(value, declared);
        }
    }

    /// <summary>Typed results, such as <c>Ok&lt;T&gt;</c>, have no public constructor.</summary>
    private async Task<string> WriteFieldsAsync(object result, Type declared)
    {
        if (result.GetType() != declared)
        {
            throw new NotSupportedException($"It is a {result.GetType().Name}, declared as {declared.Name}.");
        }

        var fields = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (FieldInfo field in FieldsOf(declared))
        {
            fields[NameOf(field)] = await WriteAsync(field.GetValue(result), field.FieldType).ConfigureAwait(false);
        }

        return Compact(JsonSerializer.Serialize(fields));
    }

    private string WriteJson(object value, Type declared)
    {
        JsonElement json = JsonSerializer.SerializeToElement(value, declared, JsonOf(http));
        JsonElement again = JsonSerializer.SerializeToElement(json.Deserialize(declared, JsonOf(http)), declared, JsonOf(http));
        return JsonElement.DeepEquals(json, again)
            ? Compact(json.GetRawText())
            : throw new NotSupportedException($"{declared.Name} would not come back as it is.");
    }

    public object? Read(string stored, Type declared) => stored switch
    {
        [Null] => null,
        [Text, .. var text] => text,
        [Response, .. var json] => JsonSerializer.Deserialize<RecordedResult>(json),
        [Fields, .. var json] => ReadFields(json, declared),
        [Data, .. var json] => ValueCodec.Of(declared, JsonRole.Reply).Decode(Encoding.UTF8.GetBytes(json)),
        [Json, .. var json] => JsonSerializer.Deserialize(json, declared, JsonOf(http)),
        [Problem, .. var json] => JsonSerializer.Deserialize<ProblemDetails>(json, JsonOf(http)),
        _ => throw new EntityException(EntityFailure.IncompatibleState, "Another build has stored the first result with another type."),
    };

    private object ReadFields(string json, Type declared)
    {
        Dictionary<string, string> fields = JsonSerializer.Deserialize<Dictionary<string, string>>(json)!;
        object result = RuntimeHelpers.GetUninitializedObject(declared);
        foreach (FieldInfo field in FieldsOf(declared))
        {
            field.SetValue(result, Read(fields.GetValueOrDefault(NameOf(field), ""), field.FieldType));
        }

        return result;
    }
}
