using System.Collections.Immutable;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>Which commands of a <c>kv</c> part share their keys. Votes depend on this, so it is part of the log's format.</summary>
internal static class KvSharedAdds
{
    /// <inheritdoc cref="Transactions.IKeySharingMachine.SharedAddsOf"/>
    public static ImmutableArray<SharedAdd> Of(PartOrder order, SpaceKey[] written, SpaceKey[] read)
    {
        // Under snapshot isolation two writers of a key must conflict.
        if (order.Snapshot != default)
        {
            return [];
        }

        Dictionary<SpaceKey, int>? uses = written.Length + read.Length > 1 ? written.Concat(read).CountBy(key => key).ToDictionary() : null;
        var adds = ImmutableArray.CreateBuilder<SharedAdd>(written.Length);
        for (int i = 0; i < written.Length; i++)
        {
            if (!order.WantsResultOf(i) && (uses is null || uses[written[i]] == 1)
                && KvRequest.TryRead(order.Commands[i].Span, out KvRequest request, out _) && request.Operation == KvOperation.Add)
            {
                (long amount, long atLeast) = KvMachine.OperandsOf(request);
                adds.Add(new SharedAdd(i, written[i], amount, atLeast));
            }
        }

        adds.Sort(static (x, y) => x.Key.CompareTo(y.Key));
        return adds.DrainToImmutable();
    }
}
