using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>Where continuous backup keeps its objects: a folder, or a bucket of a cloud provider. See docs/operations/continuous-backup.md.</summary>
/// <remarks>
/// Names consist of ASCII letters, digits, '-', '.' and '/'. An object has at most 16 MiB and never changes. The methods may be called
/// concurrently. They throw <see cref="IOException"/>, with a message for an operator and without secrets, when the store fails or refuses.
/// </remarks>
[Experimental("APINTERNAL")]
public interface IArchiveStore : IDisposable
{
    /// <summary>The store's address for messages, without secrets.</summary>
    string Location { get; }

    /// <summary>Stores an object durably, whole or not at all. Of several callers that create one name, at most one gets true.</summary>
    /// <returns>False if the name exists, which a repeated attempt of this same call may have caused.</returns>
    Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation);

    /// <returns>Null if there is no such object.</returns>
    Task<byte[]?> ReadAsync(string name, CancellationToken cancellation);

    /// <summary>The names of all objects below a folder, however deep, in ordinal order.</summary>
    /// <param name="folder">Empty, or ending with '/'. The names include it.</param>
    Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation);

    /// <summary>Does nothing if there is no such object.</summary>
    Task DeleteAsync(string name, CancellationToken cancellation);

    /// <summary>Reports the data that no list shows, such as the versions of deleted objects and unfinished uploads.</summary>
    Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation)
    {
        found.AddDoubt("this kind of store cannot tell whether it keeps what was deleted");
        return Task.CompletedTask;
    }
}
