using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>Takes the journals and snapshots of a node's primary-backup replicas away while the node is down.</summary>
internal sealed class DiskLosses(SpaceRun run, ConfigBook book)
{
    private const ulong Purpose = 62;

    private readonly SeededRandom _random = SeededRandom.For(run.Plan.World.Seed, Purpose);

    /// <summary>Does nothing where a group would need an operator afterwards, or has not replaced its last lost member yet.</summary>
    public bool TryLose(SimulatedNode node)
    {
        SimulatedReplica[] replicas = [.. node.Replicas.Where(replica => replica.Group.Founding.Quorums.IsAssigned)];
        if (replicas.Length == 0 || run.Plan.Replicas == 1 || _random.Below(100) >= run.Plan.LostDisksPercent || !replicas.All(CanGoOnWithout))
        {
            return false;
        }

        run.Trace?.Note($"{node.Node} loses the disk of its primary-backup replicas");
        foreach (SimulatedReplica replica in replicas)
        {
            replica.Disk.CopyFrom(new SimulatedDisk(node.Condition, watcher: null));
            replica.Subject.RollBack();
        }

        return true;
    }

    private bool CanGoOnWithout(SimulatedReplica replica)
    {
        Assignment decided = book.State.AssignmentOf(replica.Group.Founding.Group, replica.Group.Founding.Incarnation);

        // A claim follows the promise of its epoch, and may still be on its way to the config group.
        bool mayBePrimary = decided.Primary == replica.Subject.Id || replica.Subject.DurablePromise?.Epoch > decided.Epoch;
        GroupConfiguration trunk = replica.Group.Observatory.Book.NewestOnTrunk.Configuration;
        return decided.Floor != default && !mayBePrimary
            && !replica.Group.Observatory.Subjects.Any(other => other.IsRolledBack && trunk.Find(other.Id) is not null);
    }
}
