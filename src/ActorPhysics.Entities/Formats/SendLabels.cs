using ActorPhysics.Core.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Formats;

/// <summary>Tells the sends of one outcome apart.</summary>
internal static class SendLabels
{
    /// <summary>With the questions that an <c>AskAll</c> contains.</summary>
    public static IEnumerable<Send> In(Outcome outcome) => outcome.Sends.SelectMany(static send => send.Questions.Append(send));

    /// <summary>What tells a send from the others of its cause. Those with one label differ only by their order.</summary>
    public static string LabelOf(Send send)
    {
        string label = $"{SendLabels.QueueOf(send)}\0{send.Entity.ToStringUtf8()}\0{send.Message.Name}";
        return send.Subject.Length == 0 ? label : $"{label}\0about {send.Subject}";
    }

    public static string QueueOf(Send send) => send.HasEntity ? OwedQueues.Messages : send.Destination;
}
