using ActorPhysics.Hosting.Backup;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Configuration.Hocon;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Cli;

/// <summary>The keys and settings that make the main group of a local cluster Byzantine.</summary>
internal static class LocalByzantineFiles
{
    public const string Model = "byzantine";
    public const string DefaultModel = "crash-recovery";

    /// <summary>Null unless the folder's cluster is Byzantine.</summary>
    public static KeyFolder? KeysIn(string folder) => FolderIn(folder) is var keys && File.Exists(keys.PublicKeys) ? keys : null;

    /// <summary>Makes the keys of a new cluster, or checks the arguments against an existing one.</summary>
    /// <param name="asked">The failure model; null for that of the folder.</param>
    /// <exception cref="ArgumentException">The cluster cannot be as asked.</exception>
    public static void Prepare(string folder, int nodes, string? asked)
    {
        KeyFolder? keys = KeysIn(folder);
        if (keys is null ? asked == Model && LocalClusterFiles.Exist(folder) : asked == DefaultModel)
        {
            throw new ArgumentException($"{folder} holds a cluster that is {(keys is null ? "not " : "")}byzantine, and a group's failure model never changes; use another --data");
        }

        if (keys is not null && GroupKeys.Load(keys.PublicKeys).Members.Length is var members && members != nodes)
        {
            throw new ArgumentException($"{folder} holds a Byzantine cluster of {members} members; pass --nodes {members}");
        }

        if (keys is not null || LocalClusterFiles.Exist(folder))
        {
            return;
        }

        BackupManifest? backup = Directory.Exists(folder) && BackupFile.SettingsIn(folder) is not null ? RestoreFolder.In(folder).ReadManifest() : null;
        ulong[] groups = backup is null ? asked == Model ? [1] : [] : [.. backup.Groups.Where(group => group.IsByzantine).Select(group => group.Id.Value)];
        if (groups.Length > 1 || asked == (groups is [] ? Model : DefaultModel))
        {
            throw new ArgumentException($"the backup has {groups.Length} Byzantine group(s): a restore keeps each group's failure model, and a local cluster has keys for one");
        }

        if (groups is [var only])
        {
            FolderIn(folder).Create(backup?.Cluster ?? LocalClusterFiles.NewClusterId(), only, [.. Enumerable.Range(1, nodes).Select(node => (ulong)node)]);
        }
    }

    public static string SettingsOf(string folder, int node) => KeysIn(folder) is not { } keys ? ""
        : $"actorphysics.group-defaults {{ public-keys = {HoconTree.Quote(keys.PublicKeys)}, signing-key = {HoconTree.Quote(keys.KeyOf((ulong)node))} }}\n";

    /// <summary>What a client adds to its command line, with a leading space.</summary>
    public static string FlagsOf(string folder) => KeysIn(folder) is { } keys ? $" --public-keys {ForShell(keys.PublicKeys)} --signing-key {ForShell(keys.ClientKey)}" : "";

    private static KeyFolder FolderIn(string folder) => new(Path.Combine(Path.GetFullPath(folder), "byzantine-keys"));

    private static string ForShell(string path) =>
        path.All(letter => char.IsLetterOrDigit(letter) || letter == Path.DirectorySeparatorChar || letter is '.' or '-' or '_' or ':' or '+') ? path
        : OperatingSystem.IsWindows() ? $"\"{path}\""
        : $"'{path.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
