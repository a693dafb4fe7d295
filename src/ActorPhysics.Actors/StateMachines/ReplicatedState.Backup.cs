using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Actors.StateMachines.Streams;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Actors.StateMachines;

/// <content>What a restore changes. See docs/design/backup.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>Makes a state from a backup the first state of the restored group.</summary>
    /// <param name="former">The incarnation that applied its entries.</param>
    internal void BeginRestored(ConfigEpoch generation, GroupIncarnation former)
    {
        BeginIncarnation(generation, former);

        // What has arrived of a handoff names the giver's former incarnation. The giver still has all of it.
        _keys?.DropIncoming();
    }

    /// <summary>A restored Byzantine group counts its views anew. Its indexes go on, because versions and sessions are made of them.</summary>
    internal void BeginRestored(LeaderEpoch firstView) => Applied = new Coordinate(Applied.Group, Applied.ConfigEpoch, firstView, Applied.Index);

    /// <summary>The group begins anew after it lost its quorum, with the configuration of this epoch.</summary>
    public void BeginAnew(ConfigEpoch generation) => _parts.Outbox.BeginAnew(generation);

    /// <summary>After a restore or a forced recovery. The former incarnation may have delivered the effects of prepared transactions, so they keep their keys.</summary>
    internal void BeginIncarnation(ConfigEpoch generation, GroupIncarnation former)
    {
        BeginAnew(generation);
        if (Machine is StreamMachine streams && MachineVersion >= LostClocks.Version)
        {
            streams.NoteLoss();
        }

        if (HasScheduler)
        {
            ((EntityMachine)Machine).NoteRestore();
        }

        if (Transactions is { Prepared.Count: > 0 })
        {
            _parts.Outbox.Inherit(Applied.Index, former);
        }
    }
}
