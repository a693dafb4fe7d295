using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Simulation.Spaces.Transactions;

/// <summary>Shows the monitors under which ids the shipped client tries a transaction, and counts what it runs into.</summary>
/// <param name="current">The record of the transaction under way.</param>
internal sealed class ObservingCarrier(ClientProcess process, SpaceTransactions transactions, Func<TransactionRecord> current) : ClientTransactionCarrier(process.Client)
{
    private readonly HashSet<TransactionId> _own = [];

    public override async Task<Reply<ReadOnlyMemory<byte>>> OrderAsync(
        PartAnchor anchor, CommandKind kind, ReadOnlyMemory<byte> payload, TimeSpan timeout, CancellationToken cancellation)
    {
        bool begins = kind is CommandKind.Execute or CommandKind.Prepare;
        if (begins && !process.IsDead && TransactionCodec.TryDecode(payload.Span, out PartOrder? order) && _own.Add(order.Id.Transaction))
        {
            transactions.Count("TriedAgain", isNew: current().Tries.Count > 0);
            transactions.Begun(current(), order.Id.Transaction, Math.Max(1, order.Parts.Length));
            process.Network.Trace?.Note($"-- {order.Id.Transaction} begins: {string.Join(", ", order.Parts.DefaultIfEmpty(anchor))}");
        }

        transactions.Count("Wound", isNew: kind == CommandKind.Probe && TransactionCodec.TryDecode(payload.Span, out NamedPart? part) && !_own.Contains(part.Id.Transaction));
        Reply<ReadOnlyMemory<byte>> reply = await base.OrderAsync(anchor, kind, payload, timeout, cancellation).ConfigureAwait(false);
        if (begins && TransactionAnswer.TryDecode(reply.Result.Span, out TransactionAnswer? answer))
        {
            transactions.Count("KeyWaitedFor", isNew: answer.Obstacle == TransactionObstacle.Locked);
            transactions.Count("AddNearBound", isNew: answer.IsNearBound);
            transactions.Count("PrepareMetHandoff", isNew: answer.Obstacle == TransactionObstacle.Handoff);
        }

        return reply;
    }
}
