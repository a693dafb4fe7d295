using ActorPhysics.Client;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Transactions;

/// <summary>How a transaction says that no quorum need confirm its loads. See docs/design/entity-transactions.md.</summary>
internal static class UnconfirmedLoads
{
    /// <summary>
    /// Holds nothing, and lets the leader answer a load by itself. An even id says so, because a leader of release 0.5.0 refuses a new field.
    /// </summary>
    public static Hold NewHold(ClientRuntime runtime) => new() { Transaction = (runtime.NextId() | 1) << 1 };

    public static bool AreAllowedBy(Hold hold) => hold is { DurationMs: 0, Transaction: not 0 } && ulong.IsEvenInteger(hold.Transaction);
}
