using System.Buffers.Text;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Formats;

/// <summary>The maps that the runtime keeps for a process. The machine stores them like any others. See docs/design/children.md.</summary>
internal static class StepItems
{
    /// <summary>Holds the <see cref="StepWorkRow"/>, and what outlasts a step.</summary>
    public const string Main = "$step";

    /// <summary>Is cleared when the step is left.</summary>
    public const string Requests = "$step-requests";

    /// <summary>Has a <see cref="Send"/> with only the receiver for each child, in the order of their starts.</summary>
    public const string Children = "$step-children";

    /// <summary>The question that starts a child.</summary>
    public const string StartMessage = "$step-start";

    /// <summary>The failure with which a shard returns a start, so that the parent chooses another id. It is replicated state.</summary>
    public const string TakenIdFailure = "A child that a put-back has undone has this id.";

    /// <summary>Tells a parent the result or failure of its child.</summary>
    public const string EndedMessage = "$step-ended";

    /// <summary>Asks a child to tell its end again.</summary>
    public const string ProbeMessage = "$step-probe";

    /// <summary>Erases a child whose parent was erased. Its body is a <see cref="ParentRow"/>, as an item has it.</summary>
    public const string EraseMessage = "$step-erase";

    /// <summary>The message to itself by which a process goes on with a fan-out.</summary>
    public const string NextMessage = "$step-next";

    public const string ProcessKey = "process";

    /// <summary>Begins the key of each held answer, which is a <see cref="Send"/> without a receiver.</summary>
    public const string AnswersPrefix = "answer ";

    public const string DelayTimer = "$step";

    public const string CheckTimer = "$step-check";
    public const string WatchTimer = "$step-watch";

    /// <summary>Only a put-back of release 0.6.0 has set it.</summary>
    public const string ResumeTimer = "$step-resume";

    public const string EnteredEvent = "$step";

    /// <summary>The timers that belong to a process's step, and so to its state.</summary>
    public static string[] Timers => [DelayTimer, CheckTimer, WatchTimer, ResumeTimer];

    /// <summary>How many steps one run may make without waiting. It decides replicated state, so it cannot change.</summary>
    public const int MaxStepsInRow = 100;
    private const int IdentityBytesInId = 8;

    public static bool IsMap(string name) => name is Main or Requests or Children;

    /// <summary>Only a shard of version 24 returns a start.</summary>
    public static bool IsReturnedStart(Message? message) => message is { StepTag: not 0, Answer.Failure: TakenIdFailure };

    /// <summary>An item is JSON, so that it can be exported.</summary>
    public static ByteString Encode(IMessage row) => ByteString.CopyFromUtf8($"\"{row.ToByteString().ToBase64()}\"");

    /// <summary>Null if an import has damaged it.</summary>
    public static T? TryDecode<T>(ByteString item, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        try
        {
            return item.Span is [(byte)'"', .. var text, (byte)'"'] && Base64.IsValid(text)
                ? parser.ParseFrom(Convert.FromBase64String(item.ToStringUtf8()[1..^1]))
                : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    public static string IdOfChild(FanOutRow fanOut, RunningItem item) =>
        fanOut.HasGivenId ? fanOut.ChildId : $"{fanOut.ChildId}:{Convert.ToHexStringLower(item.Identity.Span[..IdentityBytesInId])}";

    public static ByteString KeyOfChild(FanOutRow fanOut, RunningItem item) =>
        ByteString.CopyFromUtf8($"{fanOut.ChildType}/{IdOfChild(fanOut, item)}");

    public static readonly ByteString HeldAnswerPrefix = ByteString.CopyFromUtf8(AnswersPrefix);

    public static bool IsHeldAnswer(Item item) => item.Key.Span.StartsWith(HeldAnswerPrefix.Span);
}
