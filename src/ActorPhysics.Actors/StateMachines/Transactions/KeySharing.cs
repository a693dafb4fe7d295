using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines.BuiltIn;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Actors.StateMachines.Transactions;

/// <summary>Which commands of a <c>kv</c> part share their keys. Votes depend on this, so it is part of the log's format.</summary>
internal static class KeySharing
{
    /// <summary>The adds without a result whose keys the part uses for nothing else, sorted by key.</summary>
    /// <param name="written">The key of each command.</param>
    /// <param name="read">The key of each check.</param>
    public static ImmutableArray<SharedAdd> AddsOf(PartOrder order, SpaceKey[] written, SpaceKey[] read)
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

    /// <summary>
    /// The context of each command at the commit; empty if all have that of the vote. A shared add takes the place of its <c>Finish</c>, so that the key's version rises.
    /// </summary>
    public static ApplyContext[] ContextsOf(PreparedPart part, in ApplyContext vote, in ApplyContext finish)
    {
        ApplyContext[] contexts = part.Shared.IsEmpty ? [] : new ApplyContext[part.Commands.Length];
        Array.Fill(contexts, vote);
        foreach (SharedAdd add in part.Shared)
        {
            contexts[add.Command] = finish with { Effects = null };
        }

        return contexts;
    }

    /// <summary>Empties the results of shared adds: a sum that leaves out undecided adds belongs to no serial order.</summary>
    public static ImmutableArray<ReadOnlyMemory<byte>> WithoutSums(ImmutableArray<ReadOnlyMemory<byte>> results, ImmutableArray<SharedAdd> adds)
    {
        if (adds.IsEmpty || results.IsEmpty)
        {
            return results;
        }

        var kept = results.ToBuilder();
        foreach (SharedAdd add in adds)
        {
            kept[add.Command] = default;
        }

        return kept.DrainToImmutable();
    }
}
