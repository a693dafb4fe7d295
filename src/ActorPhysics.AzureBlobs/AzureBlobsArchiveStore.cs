using ActorPhysics.Hosting.Backup;
using Azure;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;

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
                // An account with a hierarchical namespace lists its folders as blobs with this mark.
                if (!blob.Metadata.ContainsKey("hdi_isfolder"))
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

    public void Dispose()
    {
    }

    /// <summary>Azure answers 409 or 412 to the condition. Both statuses have other causes too, such as a container that is being deleted.</summary>
    private static bool IsExistingBlob(RequestFailedException fault) =>
        fault.ErrorCode is "BlobAlreadyExists" or "ConditionNotMet" or "BlobImmutableDueToPolicy";

    private static bool IsMissingBlob(Exception fault) => fault is RequestFailedException { ErrorCode: "BlobNotFound" };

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
