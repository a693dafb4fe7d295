namespace ActorPhysics.Core.Space;

/// <summary>Where the replicas of a group keep their state. The log and the snapshots are durable either way.</summary>
public enum StateStorage
{
    Memory,

    /// <summary>In an embedded store, so that the state may be larger than memory.</summary>
    Disk,
}

/// <summary>
/// A state machine with its storage, as nodes record and exchange it: <c>kv</c> or <c>kv_disk</c>. No machine has '_' in its name, so a node that knows
/// nothing of storage keeps the text and refuses to host the group.
/// </summary>
public readonly record struct MachineName(string Name, StateStorage Storage)
{
    private const string DiskSuffix = "_disk";

    public static MachineName Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return text.EndsWith(DiskSuffix, StringComparison.Ordinal) ? new(text[..^DiskSuffix.Length], StateStorage.Disk) : new(text, StateStorage.Memory);
    }

    /// <summary>As the settings of a group say it.</summary>
    public string ToSettings() => $"machine = {Name}{(Storage == StateStorage.Disk ? ", storage = disk" : "")}";

    public override string ToString() => Storage == StateStorage.Disk ? Name + DiskSuffix : Name;
}
