using ActorPhysics.Nodes.Backup.Stores;
using Amazon.S3;
using Amazon.S3.Model;

namespace ActorPhysics.S3;

/// <summary>Finds the earlier versions and the unfinished uploads under an archive's prefix. Each question needs a permission of its own.</summary>
internal sealed class S3RemnantSearch(AmazonS3Client client, ArchiveAddress address, StoreRemnants found, CancellationToken cancellation)
{
    // Null if the server does not say.
    private VersionStatus? _versioning;

    public async Task RunAsync()
    {
        await AskAsync(ReadVersioningAsync, "ask for the bucket's versioning (s3:GetBucketVersioning)", found.AddCaveat).ConfigureAwait(false);

        // A bucket that has ever had versioning cannot return to this status.
        if (_versioning != VersionStatus.Off)
        {
            await AskAsync(ListVersionsAsync, "list earlier versions (s3:ListBucketVersions)", found.AddDoubt).ConfigureAwait(false);
        }

        await AskAsync(ListUploadsAsync, "list multipart uploads (s3:ListBucketMultipartUploads)", found.AddDoubt).ConfigureAwait(false);
    }

    private static async Task AskAsync(Func<Task> ask, string action, Action<string> onRefusal)
    {
        try
        {
            await ask().ConfigureAwait(false);
        }
        catch (AmazonS3Exception fault)
        {
            onRefusal($"the node cannot {action}: the server answered {(int)fault.StatusCode} ({fault.ErrorCode})");
        }
    }

    /// <summary>The SDK takes any XML for an empty page, which must not pass for a clean bucket.</summary>
    private static string? NextKey(bool? isTruncated, string? marker) => isTruncated switch
    {
        false => null,
        true when marker is { Length: > 0 } => marker,
        _ => throw new IOException("The server's answer is not a whole list of versions or uploads."),
    };

    private async Task ReadVersioningAsync()
    {
        GetBucketVersioningResponse answer = await client.GetBucketVersioningAsync(address.Bucket, cancellation).ConfigureAwait(false);
        _versioning = answer.VersioningConfig?.Status;
        if (_versioning == VersionStatus.Enabled)
        {
            found.AddCaveat("the bucket has versioning, which keeps what is deleted");
        }
    }

    private async Task ListVersionsAsync()
    {
        var request = new ListVersionsRequest { BucketName = address.Bucket, Prefix = address.Prefix };
        bool hasVersionedObjects = false;
        do
        {
            ListVersionsResponse page = await client.ListVersionsAsync(request, cancellation).ConfigureAwait(false);
            foreach (S3ObjectVersion version in (page.Versions ?? []).Where(each => each.IsDeleteMarker != true))
            {
                hasVersionedObjects |= version is { IsLatest: true, VersionId: not (null or "null") };
                if (version.IsLatest != true)
                {
                    found.Add("earlier versions", version.Key[address.Prefix.Length..], version.LastModified);
                }
            }

            request.KeyMarker = NextKey(page.IsTruncated, page.NextKeyMarker);
            request.VersionIdMarker = page.NextVersionIdMarker;
        }
        while (request.KeyMarker is not null);

        if (hasVersionedObjects && _versioning != VersionStatus.Enabled)
        {
            found.AddCaveat("the bucket keeps the objects that were written under versioning when they are deleted");
        }
    }

    /// <summary>No node uploads in parts, but a tool that copies an archive does.</summary>
    private async Task ListUploadsAsync()
    {
        // The request has no prefix, because MinIO takes one for a whole key, and would list nothing.
        var request = new ListMultipartUploadsRequest { BucketName = address.Bucket };
        do
        {
            ListMultipartUploadsResponse page = await client.ListMultipartUploadsAsync(request, cancellation).ConfigureAwait(false);
            foreach (MultipartUpload upload in (page.MultipartUploads ?? []).Where(IsInArchive))
            {
                found.Add("unfinished multipart uploads", upload.Key[address.Prefix.Length..], upload.Initiated);
            }

            request.KeyMarker = NextKey(page.IsTruncated, page.NextKeyMarker);
            request.UploadIdMarker = page.NextUploadIdMarker;
        }
        while (request.KeyMarker is not null);
    }

    private bool IsInArchive(MultipartUpload upload) => upload.Key.StartsWith(address.Prefix, StringComparison.Ordinal);
}
