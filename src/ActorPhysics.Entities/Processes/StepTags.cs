using System.IO.Hashing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>
/// The tag of a plain call or question is odd. That of a request which the runtime may cancel is even, and its upper half names its fan-out, if any.
/// </summary>
internal static class StepTags
{
    private const ulong DropsLate = 4;
    private const ulong LowerHalf = uint.MaxValue;
    private const string NamePrefix = "$step:";

    public static ulong OfFanOut(ByteString cause) => (XxHash64.HashToUInt64(cause.Span) | 1) << 32;

    public static ulong OfItem(FanOutRow fanOut, ByteString identity, int attempt) =>
        fanOut.Tag | AsCancellable(XxHash64.HashToUInt64(identity.Span, attempt) & LowerHalf, fanOut.DropsLateAnswers);

    public static ulong AsCancellable(ulong tag, bool dropsLate) => (tag & ~7UL) | 2 | (dropsLate ? DropsLate : 0);

    public static bool DropsLateAnswer(ulong tag) => IsCancellable(tag) && (tag & DropsLate) != 0;

    public static bool IsCancellable(ulong tag) => (tag & 3) == 2;

    /// <summary>The tag with which a held answer goes out if it becomes late. It names no fan-out.</summary>
    public static ulong AsLate(ulong item) => item & LowerHalf;

    public static bool IsLate(ulong tag) => IsCancellable(tag) && tag == AsLate(tag);

    public static ulong FanOutOf(ulong tag) => tag & ~LowerHalf;

    /// <summary>Whether a late answer can be dropped if the process has no handler for it.</summary>
    public static bool NeedsNoHandler(Message late) => IsCancellable(late.StepTag)
        ? DropsLateAnswer(late.StepTag) || late.Answer is { HasRefusal: true } or { IsCancelled: true, HasBody: false }
        : late.Answer is { IsCancelled: true, HasRefusal: true };

    /// <summary>A call that is made again after a put-back must have another name, or it would cancel its first sending.</summary>
    public static string NameOfCall(ulong tag, ulong nonce) => $"{NamePrefix}{tag ^ nonce:x}";

    public static bool IsGivenName(string call) => call.Length > 0 && !call.StartsWith(NamePrefix, StringComparison.Ordinal);
}
