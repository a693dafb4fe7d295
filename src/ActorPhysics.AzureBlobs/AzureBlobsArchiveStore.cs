using ActorPhysics.Nodes.Backup.Stores;
using Azure;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace ActorPhysics.AzureBlobs;

/// <summary>An archive in a container of Azure Blob Storage, with a block blob for each object.</summary>
internal sealed class AzureBlobsArchiveStore(ArchiveAddress address, BlobContainerClient container) : IArchiveStore
{
    public string Location { get; } = address.ToString();

    public async Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        var options = new BlobUploadOptions
        {
            Conditions = new BlobRequestConditions { IfNoneMatch = ETag.All },
            TransferValidation = new UploadTransferValidationOptions { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
        };
        try
        {
            await BlobOf(name).UploadAsync(new BinaryData(content), options, cancellation).ConfigureAwait(false);
            return true;
        }
        catch (RequestFailedException fault) when (IsExistingBlob(fault))
        {
            return false;
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            throw Explain(fault);
        }
    }

    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellation)
    {
        try
        {
            BlobDownloadResult blob = await BlobOf(name).DownloadContentAsync(cancellation).ConfigureAwait(false);
            return blob.Content.ToArray();
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            return IsMissingBlob(fault) ? null : throw Explain(fault);
        }
    }

    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation)
    {
        var names = new List<string>();
        var options = new GetBlobsOptions { Prefix = address.Prefix + folder, Traits = BlobTraits.Metadata };
        try
        {
            await foreach (BlobItem blob in container.GetBlobsAsync(options, cancellation).ConfigureAwait(false))
            {
                if (!IsFolder(blob))
                {
                    names.Add(blob.Name[address.Prefix.Length..]);
                }
            }

            return names;
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            throw Explain(fault);
        }
    }

    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        try
        {
            // DeleteIfExistsAsync would also hide a missing container.
            await BlobOf(name).DeleteAsync(DeleteSnapshotsOption.IncludeSnapshots, conditions: null, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            if (!IsMissingBlob(fault))
            {
                throw Explain(fault);
            }
        }
    }

    public async Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation)
    {
        try
        {
            await ListRemnantsAsync(found, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            found.AddDoubt($"the node cannot list versions, snapshots and soft-deleted blobs: {Explain(fault).Message}");
        }

        try
        {
            BlobServiceProperties account = await container.GetParentBlobServiceClient().GetPropertiesAsync(cancellation).ConfigureAwait(false);
            if (account.DeleteRetentionPolicy is { Enabled: true } policy)
            {
                found.AddCaveat($"the account has soft delete, which keeps what is deleted for {policy.Days} days");
            }
        }
        catch (Exception fault) when (fault is RequestFailedException or AggregateException)
        {
            found.AddCaveat($"the node cannot ask whether the account has soft delete: {Explain(fault).Message}");
        }
    }

    public void Dispose()
    {
    }

    /// <summary>Azure answers 409 or 412 to the condition. Both statuses have other causes too, such as a container that is being deleted.</summary>
    private static bool IsExistingBlob(RequestFailedException fault) =>
        fault.ErrorCode is "BlobAlreadyExists" or "ConditionNotMet" or "BlobImmutableDueToPolicy";

    /// <summary>An account with a hierarchical namespace lists its folders as blobs with this mark.</summary>
    private static bool IsFolder(BlobItem blob) => blob.Metadata.ContainsKey("hdi_isfolder");

    private static bool IsMissingBlob(Exception fault) => fault is RequestFailedException { ErrorCode: "BlobNotFound" };

    /// <summary>Null for a current blob. The last version of a deleted blob is neither current nor marked as deleted.</summary>
    private static string? KindOfRemnant(BlobItem blob) => blob switch
    {
        { Deleted: true } => "soft-deleted blobs",
        { Snapshot.Length: > 0 } => "snapshots",
        { VersionId.Length: > 0, IsLatestVersion: not true } => "earlier versions",
        { Properties.ContentLength: 0 } => "uncommitted blobs",
        _ => null,
    };

    private async Task ListRemnantsAsync(StoreRemnants found, CancellationToken cancellation)
    {
        const BlobStates Hidden = BlobStates.Deleted | BlobStates.Snapshots | BlobStates.Version | BlobStates.Uncommitted;
        var options = new GetBlobsOptions { Prefix = address.Prefix, Traits = BlobTraits.Metadata, States = Hidden };
        bool hasVersioning = false;
        await foreach (BlobItem blob in container.GetBlobsAsync(options, cancellation).ConfigureAwait(false))
        {
            hasVersioning |= blob.IsLatestVersion == true;

            // A soft-deleted folder stands for the blobs in it.
            if (KindOfRemnant(blob) is { } kind && (blob.Deleted || !IsFolder(blob)))
            {
                found.Add(kind, blob.Name[address.Prefix.Length..], blob.Properties.LastModified);
            }
        }

        if (hasVersioning)
        {
            found.AddCaveat("the account has versioning, which keeps what is deleted");
        }
    }

    /// <summary>The SDK's message for an answer quotes its body, which can hold the signature.</summary>
    private IOException Explain(Exception fault) => fault switch
    {
        // It holds the failure of each attempt.
        AggregateException attempts => Explain(attempts.InnerExceptions[^1]),
        RequestFailedException { ErrorCode: "ContainerNotFound" } =>
            new($"The container '{address.Bucket}' does not exist in the account '{container.AccountName}'."),
        RequestFailedException { Status: > 0 } answer => new($"The account '{container.AccountName}' answered {answer.Status} ({answer.ErrorCode})."),
        _ => new(fault.Message),
    };

    private BlobClient BlobOf(string name) => container.GetBlobClient(address.Prefix + name);
}
