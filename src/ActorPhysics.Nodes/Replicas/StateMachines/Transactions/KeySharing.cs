using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>What follows for a part from the adds that share their keys. It is part of the log's format.</summary>
internal static class KeySharing
{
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
