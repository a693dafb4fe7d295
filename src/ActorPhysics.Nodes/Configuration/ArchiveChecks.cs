using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Configuration.Binding;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Configuration;

/// <summary>Checks the settings of continuous backup, and of a restore from it. It contacts no store.</summary>
internal static class ArchiveChecks
{
    private const string Address = $"{NodeOptions.SectionName}.archive.address";
    private const string KeyFile = $"{NodeOptions.SectionName}.archive.key-file";
    private const string RestoreTo = $"{NodeOptions.SectionName}.cluster.restore-to";

    public static void Run(NodeOptions options, SettingFindings findings)
    {
        if (options.Archive.IsOn && options.Groups.FirstOrDefault(group => group.IsByzantine) is { } group)
        {
            findings.Conflict($"continuous backup cannot read the Byzantine group '{group.Name}': use 'actorphysics backup'", Address);
        }

        Check(Address, () => (options.Archive.IsOn ? ArchiveStores.Open(options.Archive.Address!) : null)?.Dispose());
        Check(KeyFile, () => _ = options.Archive.IsOn ? BackupKeys.Load(options.Archive.KeyFile) : null);
        Check(RestoreTo, () => _ = RestoreRequest.Of(options));

        void Check(string key, Action use)
        {
            try
            {
                use();
            }
            catch (ArgumentException mistake)
            {
                findings.Conflict(mistake.Message.TrimEnd('.'), key);
            }
        }
    }
}
