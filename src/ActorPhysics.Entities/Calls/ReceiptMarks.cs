using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Keeps a short text with the stored reply of an idempotency key, which says under which request values the key was used. It lies in the field that
/// the reply does not use, because replicas of release 0.4.0 refuse new ones. See docs/design/tenants.md.
/// </summary>
internal static class ReceiptMarks
{
    private const int HashBytes = 12;

    /// <summary>Empty if the reply has no mark.</summary>
    public static string Read(CallReply reply) => reply.Kind switch
    {
        ReplyKind.Done => reply.Reason,
        ReplyKind.Refused => reply.Json.ToStringUtf8(),
        _ => "",
    };

    public static void Write(CallReply reply, string mark)
    {
        if (reply.Kind == ReplyKind.Done)
        {
            reply.Reason = mark;
        }
        else if (reply.Kind == ReplyKind.Refused)
        {
            reply.Json = ByteString.CopyFromUtf8(mark);
        }
    }

    /// <summary>Empty if no value names a tenant. Stored keys are made from it, so a change here lets repeats take effect twice.</summary>
    public static string HashOfTenant(IReadOnlyDictionary<string, string> values)
    {
        // An id outlasts a name that stands beside it.
        string? tenant = Find(values, "tenantid") ?? Find(values, "tenant");
        return tenant is null ? "" : HashOf([tenant]);
    }

    public static string HashOf(IEnumerable<KeyValuePair<string, string>> values) =>
        HashOf(values.SelectMany(each => (string[])[each.Key, each.Value]));

    private static string? Find(IReadOnlyDictionary<string, string> values, string letters) => values
        .Where(each => each.Value.Length > 0)
        .FirstOrDefault(each => letters.Equals(string.Concat(each.Key.Where(char.IsLetterOrDigit)), StringComparison.OrdinalIgnoreCase))
        .Value;

    private static string HashOf(IEnumerable<string> parts)
    {
        byte[] text = Encoding.UTF8.GetBytes(string.Concat(parts.Select(part => $"{part.Length}:{part}")));
        return Base64Url.EncodeToString(SHA256.HashData(text).AsSpan(0, HashBytes));
    }
}
