using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>What a process owes to its parent: one answer when it ends, and the same again whenever the parent asks.</summary>
internal sealed class ChildRole(HandlerContext context, StepStore store, StepSends sends)
{
    private const string ResultKey = "result";
    private const string GoneFailure = "The child has no result. It was deleted, was erased or has expired, or an operator has dropped its start.";
    private const int LongestReason = 2000;

    private ParentRow? Parent => store.Process.Parent;

    public bool OwesAnswer => Parent is { IsAnswered: false };

    /// <param name="isInDoubt">Null to go by what has happened to the child.</param>
    public ServiceAnswer FailureOf(string reason, bool? isInDoubt = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(reason);
        string text = reason[..Math.Min(reason.Length, LongestReason)];
        isInDoubt ??= Parent is { HasDoubt: true } or { IsCancelled: true };
        return isInDoubt.Value ? new ServiceAnswer { Failure = text } : new ServiceAnswer { Refusal = text };
    }

    /// <summary>A parent must not take a failure for certain if the child's own request may have been carried out.</summary>
    public void NoteDoubtIn(Message message, object request)
    {
        if (OwesAnswer && (message.Answer is { HasFailure: true } || request is IMayFail { IsInDoubt: true }))
        {
            Parent!.HasDoubt = true;
        }
    }

    public bool IsStartedBy(StepSignal signal) => Parent is { } parent && (parent.Key, parent.Tag) == (signal.Parent, signal.Tag);

    /// <summary>Null if nobody waits for a result.</summary>
    public ServiceAnswer? ResultOf<TResult>(TResult result)
    {
        if (!OwesAnswer)
        {
            return null;
        }

        ValueCodec codec = context.Type.Process!.FindStart(Parent!.Request)?.Answer!.Reply ?? ValueCodec.Of(typeof(TResult), JsonRole.Reply);
        return codec.Type.IsAssignableFrom(result?.GetType() ?? typeof(TResult))
            ? new ServiceAnswer { Body = codec.Encode(result) }
            : throw new ArgumentException($"The result of {Parent.Request} must be of the type {TypeShape.NameOf(codec.Type)}.", nameof(result));
    }

    /// <summary>Call when the process no longer waits.</summary>
    /// <param name="end">Null if no step has given a result or a failure.</param>
    public void Answer(ServiceAnswer? end)
    {
        if (Parent is not { IsAnswered: false } parent)
        {
            return;
        }

        end ??= context.Outcome switch
        {
            _ when parent.IsCancelled => FailureOf("The child was cancelled."),
            { Deleted: true } or { Erases: true } => Gone(),
            _ => FailureOf($"The child has ended in the step {((ProcessState)context.State).Step} without a result. Return EndWith(result)."),
        };
        end.IsCancelled = parent.IsCancelled && !end.HasBody;
        parent.IsAnswered = true;
        Tell(parent.Key, new StepSignal(parent.Tag).ToMessage(StepSignal.Ended, parent.Context, end));
        if (context.Outcome.Erases)
        {
            store.Process.Parent = null;
        }
        else
        {
            store.Main.Set(ResultKey, end);
        }
    }

    /// <summary>It is a message and no reply, so that it cannot overtake the answer of a child that has deleted itself.</summary>
    public async ValueTask RepeatAnswerAsync(StepSignal probe)
    {
        if (IsStartedBy(probe) && OwesAnswer)
        {
            return;
        }

        ServiceAnswer? end = IsStartedBy(probe) ? await store.Main.FindAsync(ResultKey, ServiceAnswer.Parser).ConfigureAwait(true) : null;
        Tell(probe.Parent!, new StepSignal(probe.Tag, IsRepeat: true).ToMessage(StepSignal.Ended, context.Cause, end ?? Gone()));
    }

    private static ServiceAnswer Gone() => new() { Failure = GoneFailure };

    private void Tell(string parent, Message message) => sends.Add(new Send { Entity = ByteString.CopyFromUtf8(parent), Message = message });
}
