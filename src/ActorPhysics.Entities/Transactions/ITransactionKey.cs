using ActorPhysics.Client.Transactions;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Transactions;

/// <summary>Reads and writes the receipt that makes a transaction take effect once.</summary>
internal interface ITransactionKey
{
    /// <summary>Null if the receipt does not need an attempt's calls.</summary>
    CallJournal? NewJournal();

    /// <summary>
    /// What the transaction gets in place of being run; null if it is new. Call it before each attempt.
    /// </summary>
    Task<CallReply?> FirstReplyAsync(TimeSpan timeout, CancellationToken cancellation);

    /// <summary>Whether this node's replica follows its shard's log, and has seen nothing of the key.</summary>
    Task<bool> LooksUnusedAsync(TimeSpan timeout, CancellationToken cancellation);

    /// <summary>
    /// Returns the step that stores the receipt. It conflicts if another run has used the key meanwhile.
    /// </summary>
    /// <param name="seen">The entities that the transaction's handlers have seen.</param>
    /// <param name="failure">What the body has thrown.</param>
    /// <param name="result">Encodes what it has returned otherwise.</param>
    TransactionStep ToStep(EntityTransaction attempt, EntityCopy[] seen, Exception? failure, Func<ByteString> result);
}
