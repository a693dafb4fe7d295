using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Backups;

/// <summary>A backup that succeeded, and when its client was called and returned.</summary>
internal sealed record TakenBackup(WorldTime Began, WorldTime Ended, byte[] File)
{
    public override string ToString() => $"the backup taken from {Began} to {Ended}";
}
