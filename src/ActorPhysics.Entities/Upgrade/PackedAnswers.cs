using System.Globalization;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Upgrade;

/// <summary>
/// The answer of another system as releases up to 0.6.0 store it, without fields for its status and form. A success
/// has them as white space before its body: a signature, and 12 tabs (1) and spaces (0), lowest bit first, of which 10
/// are the status. A failure's text has the status and the response after its reason.
/// </summary>
internal static class PackedAnswers
{
    private const int StatusBits = 10;
    private const int NoteBits = 12;
    private const char Separator = '\u001f';

    private static ReadOnlySpan<byte> Signature => "\r\t\r"u8;

    /// <summary>For a shard that still has a replica of release 0.6.0.</summary>
    public static ServiceAnswer Pack(ServiceAnswer answer)
    {
        var packed = new ServiceAnswer(answer) { Status = 0, Form = BodyForm.Packed };
        packed.ClearResponse();
        if (answer.HasBody)
        {
            int note = answer.Status | ((answer.Form - BodyForm.Json) << StatusBits);
            byte[] bits = [.. Enumerable.Range(0, NoteBits).Select(bit => (byte)((note & (1 << bit)) == 0 ? ' ' : '\t'))];
            packed.Body = note == 0 && answer.Body.IsEmpty
                ? ByteString.Empty
                : ByteString.CopyFrom([.. Signature, .. bits, .. answer.Body.Span]);
            return packed;
        }

        string status = answer.Status == 0 ? "" : answer.Status.ToString(CultureInfo.InvariantCulture);
        string rest = answer.HasResponse ? $"{Separator}{status}{Separator}{answer.Response}" : "";
        return WithReason(packed, ReasonOf(answer).Replace(Separator, ' ') + rest);
    }

    /// <summary>An answer that is not packed stays as it is.</summary>
    public static ServiceAnswer Unpack(ServiceAnswer stored)
    {
        if (stored.Form != BodyForm.Packed)
        {
            return stored;
        }

        var answer = new ServiceAnswer(stored) { Form = BodyForm.Json };
        if (!stored.HasBody && ReasonOf(stored).Split(Separator, 3) is [var reason, var status, var response])
        {
            answer.Status = int.TryParse(status, CultureInfo.InvariantCulture, out int number) ? number : 0;
            answer.Response = response;
            return WithReason(answer, reason);
        }

        if (stored.Body.Length >= Signature.Length + NoteBits && stored.Body.Span.StartsWith(Signature))
        {
            int note = Enumerable.Range(0, NoteBits).Sum(bit => stored.Body[Signature.Length + bit] == '\t' ? 1 << bit : 0);
            answer.Status = note & ((1 << StatusBits) - 1);
            answer.Form = BodyForm.Json + (note >> StatusBits);
            answer.Body = UnsafeByteOperations.UnsafeWrap(stored.Body.Memory[(Signature.Length + NoteBits)..]);
        }

        return answer;
    }

    private static string ReasonOf(ServiceAnswer answer) => answer.HasRefusal ? answer.Refusal : answer.Failure;

    private static ServiceAnswer WithReason(ServiceAnswer answer, string reason) => answer.HasRefusal
        ? new ServiceAnswer(answer) { Refusal = reason }
        : new ServiceAnswer(answer) { Failure = reason };
}
