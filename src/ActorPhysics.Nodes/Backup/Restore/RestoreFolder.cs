using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>An unpacked backup: one file for each group's state, and the manifest under the new cluster's id. Its settings lie beside it.</summary>
/// <remarks>A node reaches the disk only through the virtual members, which the simulator replaces.</remarks>
internal class RestoreFolder(string path) : IRestoreSource
{
    private const string ClusterPrefix = "restored-";

    // With a clock that is behind, this leaves room for the membership changes that the old cluster made after the backup.
    private const ulong GenerationGap = 1000;

    public virtual bool IsPresent => Directory.Exists(path);

    public string Location => path;

    private string SettingsPath => path + ".conf";

    public bool IsHeld => Exists(ManifestPathFor(hold: true));

    public string HowToStartOver => "run restore again";

    private string ManifestPath => ManifestPathFor(IsHeld);

    public static RestoreFolder In(string folder) => new(Path.GetFullPath(Path.Combine(folder, "restore")));

    /// <summary>The generation in a restored cluster's id; null for any other id.</summary>
    public static ConfigEpoch? GenerationOf(string cluster) =>
        cluster.StartsWith(ClusterPrefix, StringComparison.Ordinal)
        && ulong.TryParse(cluster.AsSpan(ClusterPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out ulong generation)
            ? new ConfigEpoch(generation)
            : null;

    /// <summary>Picks the generation, and with it the id of the restored cluster.</summary>
    public static BackupManifest UnderNewId(BackupManifest manifest, DateTimeOffset now)
    {
        ulong generation = manifest.Groups.Select(group => group.ConfigEpoch.Value + GenerationGap)
            .Append(manifest.TakenAt.UnixMilliseconds)
            .Append((ulong)now.ToUnixTimeMilliseconds())
            .Max();
        return manifest with { Cluster = ClusterPrefix + generation.ToString(CultureInfo.InvariantCulture) };
    }

    /// <summary>The end of the group's entry in the settings.</summary>
    public static string FailureModelOf(BackupGroup group) => group.IsByzantine ? ", failure-model = byzantine" : "";

    public string? FindSettings() => File.Exists(SettingsPath) ? SettingsPath
        : Directory.Exists(path) ? throw new InvalidDataException($"The restore into '{path}' did not finish. Delete that folder and restore again.")
        : null;

    /// <summary>The settings appear last, and mark the folder as complete.</summary>
    public void Unpack(BackupSections backup, ImmutableArray<string> majoritySpaces, bool hold)
    {
        Directory.CreateDirectory(path);
        using FileStream held = BackupFile.Create(Path.Combine(path, "lock"));
        if (File.Exists(SettingsPath))
        {
            throw new ArgumentException($"Another restore into '{path}' has just finished. A restore overwrites nothing.");
        }

        foreach (BackupGroup group in backup.Manifest.Groups)
        {
            using Stream section = backup.Open(group.Id);
            Write(StatePath(group.Id), section.CopyTo);
        }

        BackupManifest manifest = WriteManifest(backup.Manifest with { MajoritySpaces = majoritySpaces }, DateTimeOffset.UtcNow, hold);
        string settings = Path.Combine(path, "settings");
        Write(settings, file => file.Write(Encoding.UTF8.GetBytes(SettingsFor(manifest))));
        FileSync.SyncFolder(path);
        File.Move(settings, SettingsPath);
        foreach (string parent in FileSync.ParentsToSync(path))
        {
            FileSync.SyncFolder(parent);
        }
    }

    public void WriteState(BackupGroup group, BackupReader reader) => Write(StatePath(group.Id), file => reader.CopySection(file));

    /// <returns>The manifest under the new cluster's id.</returns>
    public BackupManifest WriteManifest(BackupManifest manifest, DateTimeOffset now, bool hold = false)
    {
        manifest = UnderNewId(manifest, now);
        byte[] encoded = manifest.Encode();
        Write(ManifestPathFor(hold), file => file.Write([.. SHA256.HashData(encoded), .. encoded]));
        return manifest;
    }

    public BackupManifest ReadManifest()
    {
        ReadOnlySpan<byte> bytes = ReadAll(ManifestPath);
        ReadOnlySpan<byte> encoded = bytes[Math.Min(SHA256.HashSizeInBytes, bytes.Length)..];
        return (bytes.StartsWith(SHA256.HashData(encoded)) ? BackupManifest.Decode(encoded) : null)
            ?? throw new InvalidDataException($"'{ManifestPath}' is damaged.");
    }

    public Stream OpenState(GroupId group) => OpenRead(StatePath(group));

    public bool WasImported(ConfigEpoch generation, NodeId node, GroupId group) => Exists(MarkerPath(generation, node, group));

    /// <summary>A folder that was deleted needs no marker.</summary>
    public void MarkImported(ConfigEpoch generation, NodeId node, GroupId group)
    {
        if (Exists(StatePath(group)) && !WasImported(generation, node, group))
        {
            Write(MarkerPath(generation, node, group), static _ => { });
            SyncFolder();
        }
    }

    protected virtual bool Exists(string file) => File.Exists(file);

    protected virtual Stream OpenRead(string file) => File.OpenRead(file);

    protected virtual void SyncFolder() => FileSync.SyncFolder(path);

    protected virtual void Write(string file, Action<Stream> write)
    {
        using FileStream output = BackupFile.Create(file);
        write(output);
        BackupFile.Sync(output);
    }

    private byte[] ReadAll(string file)
    {
        using Stream input = OpenRead(file);
        byte[] bytes = new byte[input.Length];
        input.ReadExactly(bytes);
        return bytes;
    }

    /// <summary>The name carries the hold, so that a release which would ignore it finds no manifest and does not start.</summary>
    private string ManifestPathFor(bool hold) => Path.Combine(path, hold ? "manifest.held" : "manifest");

    private string StatePath(GroupId group) => Path.Combine(path, $"{group.Value}.state");

    private string MarkerPath(ConfigEpoch generation, NodeId node, GroupId group) => Path.Combine(path, $"{group.Value}.n{node.Value}.{generation.Value}.imported");

    private string SettingsFor(BackupManifest manifest)
    {
        IEnumerable<string> groups = manifest.Groups
            .Where(group => group.Name.Length > 0)
            .Select(group => (group.Id, group.Name, Machine: MachineName.Parse(group.Machine), Model: FailureModelOf(group)))
            .Select(group => $"    {{ id = {group.Id.Value}, name = {HoconTree.Quote(group.Name)}, {(group.Machine with { Name = HoconTree.Quote(group.Machine.Name) }).ToSettings()}{group.Model} }}");
        return $$"""
            # Every node of the restored cluster includes this file, and names the founders: group-defaults.members = [1, 2, 3].
            actorphysics {
              cluster.id = {{HoconTree.Quote(manifest.Cluster)}}
              cluster.restore-from = {{HoconTree.Quote(path)}}
              config.group = {{manifest.ConfigGroup.Value}}
              groups = [
            {{string.Join('\n', groups)}}
              ]
            }

            """;
    }
}
