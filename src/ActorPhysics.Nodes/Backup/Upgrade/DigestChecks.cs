using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Upgrade;

/// <summary>
/// Objects of release 0.4.0 do not name what they continue, and those of two copies of a cluster can fit by their indexes. The digests in such points
/// go into the sections, so that every replay of a built-in machine finds that out.
/// </summary>
internal sealed class DigestChecks(GroupSpool spool)
{
    // A state in memory takes several times its stored size.
    private const int MemoryPerByte = 8;

    private readonly SortedDictionary<GroupId, ulong> _lastDigests = [];

    /// <summary>Call it after the point's entries were added to the spool.</summary>
    public void Add(RestorePoint point, IReadOnlySet<GroupId> replayed)
    {
        foreach (BackupGroup group in point.Manifest.Groups.Where(group => group.Build == 0 && replayed.Contains(group.Id)))
        {
            if (_lastDigests.GetValueOrDefault(group.Id) != group.Digest)
            {
                _lastDigests[group.Id] = group.Digest;
                spool.Append(group.Id, output => output.Write(BackupState.CheckOf(group, point.Number)));
            }
        }
    }

    /// <summary>Replays the sections that have checks, one at a time. One that is too large for the memory is left to its import.</summary>
    /// <exception cref="InvalidDataException">A check fails.</exception>
    public void Run()
    {
        StateMachineRegistry machines = StateMachineRegistry.WithBuiltIns();
        foreach (GroupId group in _lastDigests.Keys)
        {
            using Stream section = spool.OpenRead(group);
            if (section.Length <= GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / MemoryPerByte
                && machines.TryGet(BackupState.PeekMachine(section) ?? "", out StateMachineDefinition? machine))
            {
                BackupState.Restore(machine, section).Close();
            }
        }
    }
}
