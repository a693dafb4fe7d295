using System.Text;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>The body of a success, with its status and form.</summary>
internal readonly record struct AnswerBody(ReadOnlyMemory<byte> Bytes, int? Status, BodyForm Form)
{
    public const string StoredMediaType = "application/vnd.actorphysics.stored";

    public static AnswerBody Of(DeliveryResult result)
    {
        ReadOnlySpan<byte> byteOrderMark = Encoding.UTF8.Preamble;
        ReadOnlyMemory<byte> bytes =
            result.Answer.Span.StartsWith(byteOrderMark) ? result.Answer[byteOrderMark.Length..] : result.Answer;
        BodyForm form = result switch
        {
            { MediaType: StoredMediaType, Status: null } => BodyForm.Stored,
            { MediaType: { } type } when type.StartsWith("text/plain", StringComparison.OrdinalIgnoreCase) =>
                BodyForm.Text,
            _ => BodyForm.Json,
        };
        return new AnswerBody(bytes, result.Status is >= 100 and <= 999 ? result.Status : null, form);
    }

    public ServiceAnswer ToAnswer() =>
        new() { Body = ByteString.CopyFrom(Bytes.Span), Status = Status ?? 0, Form = Form };
}
