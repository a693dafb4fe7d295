using ActorPhysics.Nodes.Backup.Stores;
using Azure.Identity;
using Azure.Storage.Blobs;

namespace ActorPhysics.AzureBlobs;

/// <summary>Opens <c>azure://CONTAINER/PREFIX?account=NAME</c>. See docs/operations/archive-stores.md.</summary>
internal sealed class AzureBlobsProvider : IArchiveProvider
{
    private const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    public IArchiveStore Open(ArchiveAddress address, Func<string, string?> environment)
    {
        address.AllowOptions("account");

        // The caller tries again too, and should learn soon that the store is down.
        var options = new BlobClientOptions { Retry = { MaxRetries = 2, Delay = TimeSpan.FromMilliseconds(200) } };
        BlobServiceClient service = EndpointOf(address) is { } endpoint
            ? new BlobServiceClient(endpoint, new DefaultAzureCredential(), options)
            : Connect(environment(ConnectionVariable), options);
        return new AzureBlobsArchiveStore(address, service.GetBlobContainerClient(address.Bucket));
    }

    private static Uri? EndpointOf(ArchiveAddress address) => (address.Option("account"), address.Endpoint) switch
    {
        (not null, not null) => throw ArchiveAddress.Malformed("give either the account or the endpoint."),
        (null, { Scheme: "http" }) => throw ArchiveAddress.Malformed("Azure's credentials need an https:// endpoint."),
        ({ Length: > 24 }, null) => throw ArchiveAddress.Malformed("the name of an account has at most 24 characters."),
        ({ } account, null) => new Uri($"https://{account}.blob.core.windows.net"),
        (null, var endpoint) => endpoint,
    };

    private static BlobServiceClient Connect(string? connection, BlobClientOptions options)
    {
        if (string.IsNullOrWhiteSpace(connection))
        {
            throw new ArgumentException($"The archive's address names no storage account. Add ?account=NAME, or set {ConnectionVariable}.");
        }

        try
        {
            return new BlobServiceClient(connection.Trim(), options);
        }
        catch (Exception fault) when (fault is FormatException or ArgumentException)
        {
            // The SDK's message may quote a part of the secret.
            throw new ArgumentException($"{ConnectionVariable} is not a connection string of a storage account.");
        }
    }
}
