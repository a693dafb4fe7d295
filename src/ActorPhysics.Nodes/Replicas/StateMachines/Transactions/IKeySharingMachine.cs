using System.Collections.Immutable;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Transactions;

/// <summary>A machine whose transactions can add to one number without excluding each other. See docs/design/hot-keys.md.</summary>
internal interface IKeySharingMachine : IPartitionedStateMachine, ITransactionalStateMachine
{
    /// <summary>The adds without a result whose keys the part uses for nothing else, sorted by key.</summary>
    /// <param name="written">The key of each command.</param>
    /// <param name="read">The key of each check.</param>
    ImmutableArray<SharedAdd> SharedAddsOf(PartOrder order, SpaceKey[] written, SpaceKey[] read);

    /// <summary>The number that an add would find under the key; null if the value is no number.</summary>
    long? NumberAt(ReadOnlySpan<byte> key);
}
