using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>What the runtime sends for a process. It joins the outcome last, so that <see cref="StepCauses"/> leaves its causes alone.</summary>
internal sealed class StepSends(HandlerContext context)
{
    private readonly List<Send> _sends = [];

    public ByteString Self => field ??= context.Type.KeyOf(context.Id);

    public int Bytes { get; private set; }

    public ulong NewNonce() => context.Entities?.Caller.Runtime.NextId() ?? 0;

    public void Add(Send send)
    {
        _sends.Add(send);
        Bytes += send.CalculateSize();
    }

    /// <summary>For a message that may come twice, and that no receipt from before a put-back must swallow.</summary>
    public void AddAsNew(Send send)
    {
        send.Cause = context.Entities is null ? ByteString.Empty : StoredCause.Create(context);
        Add(send);
    }

    /// <summary>Gives an answer that was held to the handler of late answers.</summary>
    public void AddLate(Send held)
    {
        if (!StepTags.NeedsNoHandler(held.Message) || context.Type.FindHandler(held.Message.Name) is { HasMethod: true })
        {
            held.Entity = Self;
            Add(held);
        }
    }

    /// <param name="areErased">Whether they are work from before an erasure.</param>
    public void Flush(bool areErased)
    {
        foreach (Send send in _sends)
        {
            send.AfterErasure = areErased ? ErasedAnswers.Answered : 0;
            context.Outcome.Sends.Add(send);
        }

        _sends.Clear();
    }
}
