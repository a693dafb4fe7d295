using ActorPhysics.Nodes.Backup.Restore;
using Akka.Configuration;

namespace ActorPhysics.Akka.Configuration;

/// <summary>
/// What a service that defines its groups in code needs of an unpacked backup or an archive. The import checks those groups against the backup's.
/// </summary>
/// <param name="Folder">The value of <c>cluster.restore-from</c>.</param>
internal sealed record RestoreSettings(string ClusterId, string Folder)
{
    /// <summary>Null if no restore is asked for. The path in restore.conf is not used, because the folder may be a copy.</summary>
    /// <exception cref="PhysicsConfigurationException">The folder holds no finished restore, or the archive cannot restore that time.</exception>
    public static RestoreSettings? Of(ActorPhysicsOptions options, Config application)
    {
        try
        {
            if (RequestOf(options, application) is { } request)
            {
                return new RestoreSettings(ArchiveRestore.ClusterIdOf(request), request.Source);
            }

            if (options.RestoreFrom is not { Length: > 0 } path)
            {
                return null;
            }

            var folder = RestoreFolder.In(path);
            return folder.FindSettings() is not null && folder.IsPresent
                ? new RestoreSettings(folder.ReadManifest().Cluster, folder.Location)
                : throw Refusal($"'{Path.GetFullPath(path)}' is not a folder that 'actorphysics restore FILE --data FOLDER' wrote. "
                    + "If the restored cluster serves already, do not copy the folder here again: remove RestoreFrom, and set ClusterId to the cluster.id in another node's restore.conf.");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or InvalidDataException or ArgumentException)
        {
            throw Refusal(fault.Message);
        }
    }

    /// <summary>Without the typed options nothing can change the id in the settings, and stored data would keep a wrong one.</summary>
    /// <exception cref="PhysicsConfigurationException">The settings ask for a restore from an archive under another id than its own.</exception>
    public static void CheckClusterId(Hosting.Configuration.NodeOptions options)
    {
        try
        {
            if (RestoreRequest.Of(options) is { } request
                && ArchiveRestore.ClusterIdOf(request, options.Cluster.Id) is var id && id != options.Cluster.Id)
            {
                throw Refusal($"the restored cluster has a new id. Set actorphysics.cluster.id = {id} on every node.");
            }
        }
        catch (InvalidDataException fault)
        {
            throw Refusal(fault.Message);
        }
    }

    /// <summary>Whether the groups in HOCON are those of restore.conf and only repeat those in code, so that replacing them loses no setting.</summary>
    public static bool RepeatsGroupsOf(ActorPhysicsOptions options, Config application) =>
        RestoreFolder.GenerationOf(application.GetString("actorphysics.cluster.id", "")) is not null
        && application.GetValue("actorphysics.groups").GetArray().Select(group => group.ToConfig()).All(group =>
            group.AsEnumerable().All(field => field.Key is "id" or "name" or "machine" or "storage")
            && (!group.HasPath("storage") || group.GetString("storage") == application.GetString("actorphysics.group-defaults.storage"))
            && (group.GetLong("id") == TypedOptions.ConfigGroup || options.Groups.Contains((group.GetString("name"), group.GetString("machine"), group.GetLong("id")))));

    private static RestoreRequest? RequestOf(ActorPhysicsOptions options, Config application) => RestoreRequest.Of(
        options.RestoreFrom ?? application.GetString("actorphysics.cluster.restore-from"),
        options.RestoreTo ?? application.GetString("actorphysics.cluster.restore-to"),
        options.RestoreHeld ?? application.GetBoolean("actorphysics.cluster.restore-held"),
        options.Archive ?? application.GetString("actorphysics.archive.address"),
        application.GetString("actorphysics.archive.key-file"));

    private static PhysicsConfigurationException Refusal(string reason) => new($"{nameof(ActorPhysicsOptions)}.{nameof(ActorPhysicsOptions.RestoreFrom)}: {reason}");
}
