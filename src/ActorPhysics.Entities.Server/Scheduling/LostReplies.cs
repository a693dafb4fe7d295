using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Upgrade;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Ends a call whose reply cannot be stored, so that both the entity and the operator hear of it. It is never attempted again.</summary>
internal static class LostReplies
{
    /// <summary>The end of any call whose entity waits for an answer.</summary>
    public static Settlement SettlementOf(OwedItem call, DeliveryResult last, string reason)
    {
        last = ServiceAnswers.Fit(last);
        return new Settlement
        {
            Answer = ServiceAnswers.Encode(last),
            Reason = last.HasLostReply() ? DeadLetters.Describe(call, last.Reason) : reason,
            HasLostReply = last.HasLostReply(),
        };
    }

    /// <summary>Takes out an answer that no command can carry.</summary>
    public static void Replace(Settlement end, OwedItem call, int maxCommandBytes)
    {
        // What made a lost reply's answer large is only the start of its body.
        string reason = end.HasLostReply
            ? PackedAnswers.Unpack(end.Answer).Failure
            : $"The call has ended, but its answer exceeds limits.max-command-bytes: it has {end.Answer.CalculateSize()} bytes, "
                + $"and a whole command can have {maxCommandBytes}.";
        end.HasLostReply |= end.Answer.HasBody;
        end.Answer = new ServiceAnswer { Failure = reason };
        end.Reason = DeadLetters.Describe(call, reason);
    }

    public static void Report(IEnumerable<Settlement> settlements, IFailureLog failures)
    {
        foreach (Settlement end in settlements.Where(static each => each.HasLostReply))
        {
            failures.Report("Storing the reply of a call", "lost reply", end.Reason, fault: null);
        }
    }
}
