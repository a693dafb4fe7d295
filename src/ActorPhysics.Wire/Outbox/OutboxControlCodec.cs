using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using ChangeDead = ActorPhysics.Wire.Protos.OutboxControl.Types.ChangeDead;

namespace ActorPhysics.Wire.Outbox;

/// <summary>An operator's commands to an outbox, and their answers (outbox.proto). Decoding gives null for what is no such message.</summary>
internal static class OutboxControlCodec
{
    public static byte[] Encode(SetPaused control)
    {
        var message = new Protos.OutboxControl.Types.SetPaused { Paused = control.IsPaused };
        if (control.Queue is { } queue)
        {
            message.Queue = queue;
        }

        return new Protos.OutboxControl { SetPaused = message }.ToByteArray();
    }

    public static byte[] Encode(ChangeDeadLetters control)
    {
        var message = new ChangeDead
        {
            Action = (ChangeDead.Types.Action)control.Action,
            After = control.After is { } after ? OutboxMapping.ToMessage(after) : null,
            Ids = { control.Filter.Ids.Order().Select(OutboxMapping.ToMessage) },
            KeyPrefix = control.Filter.KeyPrefix,
            Reason = control.Filter.Reason,
            GivenUpByMs = control.Filter.GivenUpBy.UnixMilliseconds,
        };
        if (control.Filter.Queue is { } queue)
        {
            message.Queue = queue;
        }

        return new Protos.OutboxControl { ChangeDead = message }.ToByteArray();
    }

    public static byte[] Encode(ReleaseRewinds order) => new Protos.OutboxControl { Release = order }.ToByteArray();

    public static byte[] Encode(DecideWaiting order) => new Protos.OutboxControl { Decide = order }.ToByteArray();

    public static OutboxControl? Decode(ReadOnlySpan<byte> payload) =>
        !GeneratedMessages.TryParse(Protos.OutboxControl.Parser, payload, out Protos.OutboxControl? message) ? null : message switch
        {
            { SetPaused: { } pause } => new SetPaused(pause.HasQueue ? pause.Queue : null, pause.Paused),
            { ChangeDead: { } change } when Enum.IsDefined(change.Action) => FromMessage(change),
            { Release: { Queue.Length: <= SetPaused.MaxNameLength } release } => new ReleaseControl(release),
            { Decide: { } decision } when decision.Items.Count + decision.Effects.Count <= DecisionControl.MaxItems =>
                new DecisionControl(decision),
            _ => null,
        };

    /// <summary>With nothing in doubt and nothing left, these are the bytes of <see cref="OutboxCodec.EncodeAnswer"/>.</summary>
    public static byte[] EncodeAnswer(DeadLetterChange change) => new Protos.OutboxAnswer
    {
        Changed = (uint)change.Changed,
        InDoubt = (uint)change.InDoubt,
        ContinueAfter = change.ContinueAfter is { } after ? OutboxMapping.ToMessage(after) : null,
    }.ToByteArray();

    public static DeadLetterChange? DecodeAnswer(ReadOnlySpan<byte> result)
    {
        if (!GeneratedMessages.TryParse(Protos.OutboxAnswer.Parser, result, out Protos.OutboxAnswer? answer))
        {
            return null;
        }

        return new DeadLetterChange(
            (int)answer.Changed, (int)answer.InDoubt, answer.ContinueAfter is { } after ? OutboxMapping.FromMessage(after) : null);
    }

    private static ChangeDeadLetters FromMessage(ChangeDead change)
    {
        var filter = new DeadLetterFilter
        {
            Ids = [.. change.Ids.Select(OutboxMapping.FromMessage)],
            Queue = change.HasQueue ? change.Queue : null,
            KeyPrefix = change.KeyPrefix,
            Reason = change.Reason,
            GivenUpBy = new LogTime(change.GivenUpByMs),
        };
        return new ChangeDeadLetters(filter, (DeadLetterAction)change.Action, change.After is { } after ? OutboxMapping.FromMessage(after) : null);
    }
}
