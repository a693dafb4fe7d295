using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Entities.Server.Backups;

/// <summary>Decides the transactions that were under way in a backup, as a restore would. See docs/design/transactions.md.</summary>
internal sealed class BackupTransactions
{
    private readonly HashSet<TransactionId> _committed = [];
    private readonly Dictionary<TransactionId, int> _missingVotes = [];

    /// <summary>Commits all that is prepared in a copy of a shard, whatever the other parts have voted.</summary>
    public static void CommitAll(ReplicatedState copy)
    {
        var orders = new CommandBatchWriter();
        foreach (PreparedPart part in copy.Transactions!.Prepared)
        {
            LogTime time = part.Time > copy.Time ? part.Time : copy.Time;
            var order = new FinishOrder(part.Id, part.Key, IsCommitted: true, time, Reason: default, Detail: "");
            orders.Add(new CommandView { Kind = CommandKind.Finish, Payload = TransactionCodec.Encode(order) });
        }

        copy.ApplyCommands(copy.Applied with { Index = copy.Applied.Index.Next }, copy.Time, orders.Take(), new AppliedBatch());
    }

    public void Add(ReplicatedState shard)
    {
        if (shard.Transactions?.Capture() is not { } table)
        {
            return;
        }

        _committed.UnionWith(table.Open.Select(decision => decision.Id));
        _committed.UnionWith(table.Finished.Where(part => part.State == PartState.Committed).Select(part => part.Id.Transaction));
        foreach (PreparedPart part in table.Prepared)
        {
            _missingVotes[part.Id.Transaction] = _missingVotes.GetValueOrDefault(part.Id.Transaction, part.Parts.Length) - 1;
        }
    }

    /// <summary>Call once all shards are added.</summary>
    public bool HasCommitted(TransactionId prepared) => _committed.Contains(prepared) || _missingVotes[prepared] == 0;
}
