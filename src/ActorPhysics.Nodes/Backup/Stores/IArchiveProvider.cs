using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>What the packages ActorPhysics.S3 and ActorPhysics.AzureBlobs supply. <see cref="ArchiveStores"/> finds it by name.</summary>
[Experimental("APINTERNAL")]
public interface IArchiveProvider
{
    /// <summary>Makes a store without contacting it.</summary>
    /// <remarks><see cref="GuardedArchiveStore"/> adds the time limits, the order of names and the context of errors.</remarks>
    /// <param name="environment">Reads the variables that hold keys.</param>
    /// <exception cref="ArgumentException">The address does not fit this provider.</exception>
    IArchiveStore Open(ArchiveAddress address, Func<string, string?> environment);
}
