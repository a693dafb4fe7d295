using System.Text;
using ActorPhysics.Protocol.Outbox;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

internal enum BodyForm
{
    Json = 0,
    Text = 1,

    /// <summary>The stored form of a reply that our own code has returned.</summary>
    Stored = 2,
}

/// <summary>
/// The body of a success, with its status and form. Replicas of release 0.3.0 refuse a command with a new field, so these two are stored as white
/// space before the body: a signature, and 12 tabs (1) and spaces (0), lowest bit first, of which 10 are the status.
/// </summary>
internal readonly record struct AnswerBody(ReadOnlyMemory<byte> Bytes, int? Status, BodyForm Form)
{
    public const string StoredMediaType = "application/vnd.actorphysics.stored";

    private const int StatusBits = 10;
    private const int NoteBits = 12;

    private static ReadOnlySpan<byte> Signature => "\r\t\r"u8;

    public static AnswerBody Of(DeliveryResult result)
    {
        ReadOnlySpan<byte> byteOrderMark = Encoding.UTF8.Preamble;
        ReadOnlyMemory<byte> bytes = result.Answer.Span.StartsWith(byteOrderMark) ? result.Answer[byteOrderMark.Length..] : result.Answer;
        BodyForm form = result switch
        {
            { MediaType: StoredMediaType, Status: null } => BodyForm.Stored,
            { MediaType: { } type } when type.StartsWith("text/plain", StringComparison.OrdinalIgnoreCase) => BodyForm.Text,
            _ => BodyForm.Json,
        };
        return new AnswerBody(bytes, result.Status is >= 100 and <= 999 ? result.Status : null, form);
    }

    public static AnswerBody Decode(ByteString stored)
    {
        if (stored.Length < Signature.Length + NoteBits || !stored.Span.StartsWith(Signature))
        {
            return new AnswerBody(stored.Memory, Status: null, BodyForm.Json);
        }

        int note = 0;
        for (int bit = 0; bit < NoteBits; bit++)
        {
            note |= stored[Signature.Length + bit] == '\t' ? 1 << bit : 0;
        }

        int status = note & ((1 << StatusBits) - 1);
        return new AnswerBody(stored.Memory[(Signature.Length + NoteBits)..], status == 0 ? null : status, (BodyForm)(note >> StatusBits));
    }

    public ByteString Encode()
    {
        int note = (Status ?? 0) | ((int)Form << StatusBits);
        if (note == 0 && Bytes.IsEmpty)
        {
            return ByteString.Empty;
        }

        Span<byte> bits = stackalloc byte[NoteBits];
        for (int bit = 0; bit < NoteBits; bit++)
        {
            bits[bit] = (byte)((note & (1 << bit)) == 0 ? ' ' : '\t');
        }

        return ByteString.CopyFrom([.. Signature, .. bits, .. Bytes.Span]);
    }
}
