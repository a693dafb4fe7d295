using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities;

/// <summary>Tells, before a deployment, whether this build reads all that a backup holds of entities. See docs/guide/entities-changes.md.</summary>
public sealed class EntityBackupCheck
{
    private const int MaxShown = 50;

    private readonly BackupInspection _inspection;

    private EntityBackupCheck(BackupInspection inspection) => _inspection = inspection;

    /// <summary>How many states were checked.</summary>
    public long States => _inspection.States;

    /// <summary>How many pending timers were checked.</summary>
    public long Timers => _inspection.Timers;

    /// <summary>How many messages, answers and calls that await an answer were checked, dead letters included.</summary>
    public long Messages => _inspection.Messages;

    /// <summary>Empty if this build can take over.</summary>
    public IReadOnlyList<UnreadableEntity> Unreadable => _inspection.Unreadable;

    /// <summary>Reads everything as a node would, with its migration steps. It runs no handler, and holds one shard in memory at a time.</summary>
    /// <param name="backup">A file that <c>actorphysics backup</c> wrote. It is not changed.</param>
    /// <param name="register">Calls <see cref="EntityRegistration.AddEntity{TEntity}"/> as the nodes do.</param>
    /// <exception cref="ArgumentException">There is no such file, or the backup was taken without the entities.</exception>
    /// <exception cref="InvalidDataException">The file is damaged, or no backup.</exception>
    public static EntityBackupCheck Run(string backup, Action<StateMachineRegistry> register)
    {
        ArgumentNullException.ThrowIfNull(backup);
        var inspection = new BackupInspection(EntityTypes.RegisteredBy(register));
        inspection.Read(backup);
        return new EntityBackupCheck(inspection);
    }

    /// <exception cref="EntityException">Something is unreadable. The message is that of <see cref="ToString"/>.</exception>
    public void ThrowIfUnreadable()
    {
        if (Unreadable.Count > 0)
        {
            throw new EntityException(EntityFailure.IncompatibleState, ToString());
        }
    }

    /// <summary>The counts, and a line for each of the first 50 that are unreadable.</summary>
    public override string ToString() => string.Join(
        Environment.NewLine,
        Unreadable.Take(MaxShown).Select(each => each.ToString())
            .Prepend($"This build cannot read {Unreadable.Count} of the backup's {States} states, {Timers} timers and {Messages} messages."));
}
