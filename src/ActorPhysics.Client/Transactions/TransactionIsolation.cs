namespace ActorPhysics.Client.Transactions;

/// <summary>What a transaction is protected from.</summary>
public enum TransactionIsolation
{
    /// <summary>Strictly serializable. The commit aborts if anything that the transaction read has changed.</summary>
    Serializable = 0,

    /// <summary>All reads see one moment. The commit aborts if a key that the transaction writes was written since. This permits write skew.</summary>
    Snapshot = 1,
}
