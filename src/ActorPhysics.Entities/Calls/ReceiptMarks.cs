using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Keeps a mark with the stored reply of an idempotency key, which says under which request values the key was used. In a receipt of
/// release 0.5.0 or of a transaction, it is a text in the field that the reply does not use. See docs/design/tenants.md.
/// </summary>
internal static class ReceiptMarks
{
    private const int HashBytes = 12;

    /// <summary>Null if the call's reply has no mark.</summary>
    public static CallerMark? Read(CallReply reply) =>
        reply.Caller ?? (ReadText(reply).Split(' ') is [var tenant, var all] ? new CallerMark { Tenant = tenant, AllValues = all } : null);

    /// <summary>Empty if the reply has no such text.</summary>
    public static string ReadText(CallReply reply) => reply.Kind switch
    {
        ReplyKind.Done => reply.Reason,
        ReplyKind.Refused => reply.Json.ToStringUtf8(),
        _ => "",
    };

    public static void WriteText(CallReply reply, string mark)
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

    /// <summary>Empty without a tenant. Stored keys are made from it, so a change here lets repeats take effect twice.</summary>
    public static string HashOfTenant(string? tenant) => tenant is null ? "" : HashOf([tenant]);

    public static string HashOf(IEnumerable<KeyValuePair<string, string>> values) =>
        HashOf(values.SelectMany(each => (string[])[each.Key, each.Value]));

    private static string HashOf(IEnumerable<string> parts)
    {
        byte[] text = Encoding.UTF8.GetBytes(string.Concat(parts.Select(part => $"{part.Length}:{part}")));
        return Base64Url.EncodeToString(SHA256.HashData(text).AsSpan(0, HashBytes));
    }
}
