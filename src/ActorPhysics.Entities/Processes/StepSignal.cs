using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Processes;

/// <summary>The body of the messages by which a process runs its fan-outs and talks to its parent. See docs/design/children.md.</summary>
/// <param name="Parent">The parent's key, in a message to a child.</param>
/// <param name="Nonce">A child replies to its start with it.</param>
/// <param name="IsRepeat">The child may have told its end before.</param>
/// <param name="Awaited">The tags of the requests that a put-back of release 0.6.0 has brought along.</param>
/// <param name="HasGivenId">In a start: the step has named the child, so other starts may have had the same id.</param>
/// <param name="PutBacks">Unused, but in the stored messages of release 0.6.0.</param>
/// <param name="IsSecondPass">So is this.</param>
internal sealed record StepSignal(
    ulong Tag = 0,
    string? Parent = null,
    ulong Nonce = 0,
    bool IsRepeat = false,
    ulong[]? Awaited = null,
    bool HasGivenId = false,
    uint PutBacks = 0,
    bool IsSecondPass = false)
{
    // To a child. The start is a question, whose one part is the request.
    public const string Start = StepItems.StartMessage;
    public const string Cancel = "$step-cancel";
    public const string Probe = StepItems.ProbeMessage;

    // To a parent.
    public const string Started = $"Answer<{Start}>";
    public const string Ended = StepItems.EndedMessage;

    // From a process to itself.
    public const string Next = StepItems.NextMessage;

    // Timers.
    public const string Watch = StepItems.WatchTimer;
    public const string Resume = StepItems.ResumeTimer;

    private static readonly Handler Codec = new(typeof(StepSignal)) { Name = StepDue.MessageName };

    public static bool IsName(string name) => name is Start or Cancel or Probe or Started or Ended or Next or Watch or Resume;

    public static Handler? FindHandler(string name) => IsName(name) ? Codec : null;

    public static StepSignal In(Message message) => (StepSignal)Codec.Decode(message);

    public Message ToMessage(string name, MessageContext? context, ServiceAnswer? answer = null) =>
        new() { Name = name, Json = Codec.Encode(this).Json, Context = context, Answer = answer };
}
