namespace ActorPhysics.Wire.Backup;

/// <summary>Writes the sections of a backup that becomes a base of an archive.</summary>
internal interface IBaseEncoder
{
    /// <summary>The format of the backup.</summary>
    uint Version { get; }

    /// <summary>Writes one whole section, with its end.</summary>
    Task WriteAsync(BackupGroup group, IAsyncEnumerable<ReadOnlyMemory<byte>> state, BackupWriter writer);
}
