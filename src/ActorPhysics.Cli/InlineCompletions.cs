using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Cli;

/// <summary>
/// Lets the completions of sockets run on the thread that saw them, because each hop between threads costs more than an fsync.
/// Code that blocks on that thread stops its sockets. .NET reads the choice once, so make it before the first socket exists.
/// </summary>
internal static class InlineCompletions
{
    public const string Variable = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";

    public static void Enable() => Environment.SetEnvironmentVariable(Variable, "1");

    /// <summary>A vendor's SDK may block there to fetch credentials.</summary>
    public static void DisableForRemoteArchive(NodeOptions options)
    {
        if (IsRemote(options.Archive.Address) || IsRemote(options.Cluster.RestoreFrom))
        {
            Environment.SetEnvironmentVariable(Variable, null);
        }
    }

    private static bool IsRemote(string? address) => address is not null && ArchiveStores.IsRemote(address);
}
