using ActorPhysics.Wire.Archive;

namespace ActorPhysics.Hosting.Archive;

/// <summary>Opens the store that an address names.</summary>
internal static class ArchiveStores
{
    /// <summary>It does not contact the store.</summary>
    /// <exception cref="ArgumentException">The address is malformed, or its package is not referenced.</exception>
    public static IArchiveStore Open(string address) => new FolderArchiveStore(address);

    /// <summary>Whether a path given to a command or an option names a store of a cloud provider.</summary>
    public static bool IsRemote(string address) => address.Contains("://", StringComparison.Ordinal);
}
