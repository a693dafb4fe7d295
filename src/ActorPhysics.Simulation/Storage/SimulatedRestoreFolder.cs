using ActorPhysics.Nodes.Backup.Restore;

namespace ActorPhysics.Simulation.Storage;

/// <summary>A restore folder in memory, which all nodes share. A file is durable once it is written.</summary>
internal sealed class SimulatedRestoreFolder() : RestoreFolder(Name)
{
    public const string Name = "restore";

    private readonly Dictionary<string, byte[]> _files = new(StringComparer.Ordinal);

    public override bool IsPresent => _files.Count > 0;

    protected override bool Exists(string file) => _files.ContainsKey(file);

    protected override Stream OpenRead(string file) =>
        _files.TryGetValue(file, out byte[]? bytes) ? new MemoryStream(bytes, writable: false) : throw new FileNotFoundException($"There is no file '{file}'.");

    protected override void SyncFolder()
    {
        // Nothing waits to be synced.
    }

    protected override void Write(string file, Action<Stream> write)
    {
        using var output = new MemoryStream();
        write(output);
        _files[file] = output.ToArray();
    }
}
