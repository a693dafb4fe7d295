using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Nodes.Storage;

/// <summary>
/// Outside Development, a node begins a new store only at an absolute path. A relative one leads to another place
/// with the next release's folder or container, where the node would start empty and look healthy.
/// </summary>
internal static class NewStore
{
    /// <summary>Call it only if the path holds no data yet.</summary>
    /// <param name="path">As the settings give it.</param>
    /// <param name="services">The host's. A node without a .NET host has no environment, and is not refused.</param>
    /// <param name="example">The line that mends the settings.</param>
    /// <returns>Null if the store may begin there.</returns>
    public static string? FindRefusal(string path, IServiceProvider? services, string example)
    {
        if (RawText.FindProblem(path) is { } problem)
        {
            return $"The path '{path}' {problem}.";
        }

        return FindRemedy(path, services, example) is { } remedy
            ? $"The node would start empty in {Path.GetFullPath(path)}, which depends on the current folder. {remedy}"
            : null;
    }

    /// <summary>As <see cref="FindRefusal"/>, for an archive in a folder.</summary>
    public static string? FindArchiveRefusal(ArchiveSettings archive, IServiceProvider? services, string example)
    {
        if (!ArchiveSettings.NamesArchive(archive.Address) || ArchiveStores.IsRemote(archive.Address)
            || Directory.Exists(archive.Address) || FindRemedy(archive.Address, services, example) is not { } remedy)
        {
            return null;
        }

        return $"The archive would begin in {Path.GetFullPath(archive.Address)}, "
            + $"which depends on the current folder. {remedy}";
    }

    /// <summary>Refuses an empty store in the folder into which a backup was unpacked.</summary>
    /// <param name="remedy">What makes the node start from that backup.</param>
    public static string? FindRestoreRefusal(string folder, ClusterSettings cluster, string remedy) =>
        string.IsNullOrEmpty(cluster.RestoreFrom) && RestoreFolder.In(folder).IsPresent
            ? $"{Path.GetFullPath(folder)} holds an unpacked backup, beside which the node would start empty. {remedy}"
            : null;

    public static Deployment DeploymentOf(IServiceProvider? services) =>
        services?.GetService<IHostEnvironment>() switch
        {
            { } environment when environment.IsProduction() => Deployment.Production,
            { } environment when !environment.IsDevelopment() => Deployment.Other,
            _ => Deployment.None,
        };

    private static string? FindRemedy(string path, IServiceProvider? services, string example)
    {
        IHostEnvironment? environment = services?.GetService<IHostEnvironment>();
        if (environment is null || environment.IsDevelopment() || Path.IsPathRooted(path))
        {
            return null;
        }

        return $"In the environment {environment.EnvironmentName}, give an absolute path on a disk that outlives "
            + $"deployments, such as {example}. If the node has run before, name the place of its data. "
            + "On a developer's machine, set DOTNET_ENVIRONMENT=Development instead.";
    }
}
