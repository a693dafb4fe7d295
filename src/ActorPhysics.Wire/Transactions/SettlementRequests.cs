using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Wire.Transactions;

/// <summary>What a settlement asks of groups as commands, and what their answers mean to it; for clients, nodes and simulations alike.</summary>
internal static class SettlementRequests
{
    /// <summary>The command that an order stands for.</summary>
    /// <param name="settlement">Whose order it is.</param>
    /// <param name="order">One that it gave last.</param>
    /// <param name="anchor">Where the order's part is found.</param>
    public static (CommandKind Kind, byte[] Payload) Of(TransactionSettlement settlement, SettlementOrder order, PartAnchor anchor)
    {
        ArgumentNullException.ThrowIfNull(settlement);
        ArgumentNullException.ThrowIfNull(anchor);
        var part = new TransactionPartId(settlement.Id, order.Part);
        (bool isCommitted, Core.Time.LogTime time) = settlement.Told;
        return order.Step switch
        {
            SettlementStep.Probe => (CommandKind.Probe, TransactionCodec.Encode(new NamedPart(part, anchor.Key))),
            SettlementStep.Settle => (CommandKind.Settle, TransactionCodec.Encode(new NamedPart(part, anchor.Key))),
            _ => (CommandKind.Finish, TransactionCodec.Encode(
                new FinishOrder(part, anchor.Key, isCommitted, time, isCommitted ? AbortReason.None : settlement.Reason, isCommitted ? "" : settlement.Detail))),
        };
    }

    /// <summary>Tells the settlement what was answered; false when the order must be given again some time later.</summary>
    public static bool TryHear(TransactionSettlement settlement, SettlementOrder order, TransactionAnswer answer)
    {
        ArgumentNullException.ThrowIfNull(settlement);
        ArgumentNullException.ThrowIfNull(answer);
        if (answer.Obstacle is not (TransactionObstacle.None or TransactionObstacle.NotPrepared))
        {
            return false;
        }

        if (order.Step == SettlementStep.Settle)
        {
            settlement.Settled();
        }
        else
        {
            // Whoever was told to commit and never prepared has nothing left to do.
            PartState state = answer.Obstacle == TransactionObstacle.NotPrepared ? PartState.Forgotten : answer.State;
            settlement.Hear(order.Part, state, answer.Time, answer.Reason, answer.Detail);
        }

        return true;
    }
}
