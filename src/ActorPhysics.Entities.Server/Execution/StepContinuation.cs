using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// A fan-out's message to itself, which its batch handles before it is queued. It follows only from one that the
/// scheduler has delivered, so it has passed the same pauses and waits. See docs/design/children.md.
/// </summary>
internal sealed class StepContinuation
{
    private readonly Outcome _source;
    private readonly Send _send;

    private StepContinuation(PendingCall before, Outcome source, Send send)
    {
        _source = source;
        _send = send;
        var item = new OwedItem { Id = EffectIds.Derive(send.Cause, SendLabels.LabelOf(send), place: 0) };
        var call = new EntityCall
        {
            Key = before.Call.Key,
            Message = send.Message,
            Origin = new Origin(before.Origin) { Receipt = EffectIds.ReceiptOf(item) },
            Queued = before.Call.Queued,
        };
        Call = new PendingCall(call, token: default, before.Deadline) { Arrival = before.Arrival, IsUnqueued = true };
    }

    public PendingCall Call { get; }

    /// <param name="outcomes">One for each call.</param>
    /// <returns>Null if no such message of the batch has asked for another.</returns>
    public static StepContinuation? Find(List<PendingCall> calls, IList<Outcome> outcomes)
    {
        int place = calls.FindLastIndex(static each =>
            each is { RunsAlone: false, Call: { Message.Name: StepItems.NextMessage, Queued.Number: not 0 } });
        return place >= 0 && !outcomes.Any(static each => each.Deleted)
            && outcomes[place].Sends.LastOrDefault(IsNext) is { } send
                ? new StepContinuation(calls[place], outcomes[place], send)
                : null;

        static bool IsNext(Send send) => send is { Message.Name: StepItems.NextMessage, Cause.IsEmpty: false };
    }

    /// <summary>Call once its outcome is in the commit. Otherwise the message is queued like any other.</summary>
    public void Settle() => _source.Sends.Remove(_send);
}
