using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using ActorPhysics.Nodes.Backup.Stores;
using Amazon.S3;
using Amazon.S3.Model;

namespace ActorPhysics.S3;

/// <summary>An archive in a bucket of Amazon S3 or of a compatible server.</summary>
/// <param name="connect">Called at the first request, because the SDK may ask the machine's metadata service for the region.</param>
internal sealed class S3ArchiveStore(ArchiveAddress address, Func<AmazonS3Client> connect) : IArchiveStore
{
    private const int MaxConflicts = 5;

    private static readonly TimeSpan ConflictPause = TimeSpan.FromMilliseconds(100);

    // This mode does not keep a failure, so a later request tries again.
    private readonly Lazy<AmazonS3Client> _client = new(connect, LazyThreadSafetyMode.PublicationOnly);

    public string Location { get; } = address.ToString();

    public async Task<bool> TryCreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await PutAsync(name, content, cancellation).ConfigureAwait(false);
                return true;
            }
            catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.PreconditionFailed)
            {
                return false;
            }
            catch (AmazonS3Exception fault) when (fault.StatusCode == HttpStatusCode.Conflict && attempt < MaxConflicts)
            {
                // Another request for this name was under way. That does not say whether the object exists, and S3 asks for a new attempt.
                await Task.Delay(ConflictPause * attempt, cancellation).ConfigureAwait(false);
            }
            catch (AmazonS3Exception fault)
            {
                throw Explain(fault);
            }
        }
    }

    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellation)
    {
        try
        {
            using GetObjectResponse response = await _client.Value.GetObjectAsync(address.Bucket, KeyOf(name), cancellation).ConfigureAwait(false);
            using var content = new MemoryStream();
            await response.ResponseStream.CopyToAsync(content, cancellation).ConfigureAwait(false);
            return content.ToArray();
        }
        catch (AmazonS3Exception fault)
        {
            return IsMissingObject(fault) ? null : throw Explain(fault);
        }
    }

    public async Task<IReadOnlyList<string>> ListAsync(string folder, CancellationToken cancellation)
    {
        var names = new List<string>();
        var request = new ListObjectsV2Request { BucketName = address.Bucket, Prefix = KeyOf(folder) };
        try
        {
            do
            {
                ListObjectsV2Response page = await _client.Value.ListObjectsV2Async(request, cancellation).ConfigureAwait(false);
                names.AddRange((page.S3Objects ?? []).Select(each => each.Key[address.Prefix.Length..]));
                request.ContinuationToken = NextPageOf(page);
            }
            while (request.ContinuationToken is not null);
            return names;
        }
        catch (AmazonS3Exception fault)
        {
            throw Explain(fault);
        }
    }

    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        try
        {
            await _client.Value.DeleteObjectAsync(address.Bucket, KeyOf(name), cancellation).ConfigureAwait(false);
        }
        catch (AmazonS3Exception fault)
        {
            if (!IsMissingObject(fault))
            {
                throw Explain(fault);
            }
        }
    }

    public Task FindRemnantsAsync(StoreRemnants found, CancellationToken cancellation) =>
        new S3RemnantSearch(_client.Value, address, found, cancellation).RunAsync();

    public void Dispose()
    {
        if (_client.IsValueCreated)
        {
            _client.Value.Dispose();
        }
    }

    /// <summary>The status 404 is not enough, since a missing bucket and a wrong endpoint have it too.</summary>
    private static bool IsMissingObject(AmazonS3Exception fault) => fault.ErrorCode == "NoSuchKey";

    /// <summary>The SDK takes any XML for an empty page. A list that ends early would hide restore points.</summary>
    private static string? NextPageOf(ListObjectsV2Response page) => page switch
    {
        { IsTruncated: false } => null,
        { IsTruncated: true, NextContinuationToken.Length: > 0 } => page.NextContinuationToken,
        _ => throw new IOException("The server's answer is not a list of S3's kind (ListObjectsV2). Check the endpoint."),
    };

    private async Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        ArraySegment<byte> bytes = MemoryMarshal.TryGetArray(content, out ArraySegment<byte> array) ? array : content.ToArray();
        using var stream = new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false);
        var request = new PutObjectRequest
        {
            BucketName = address.Bucket,
            Key = KeyOf(name),
            InputStream = stream,
            ContentType = "application/octet-stream",
            IfNoneMatch = "*",
            MD5Digest = Convert.ToBase64String(MD5.HashData(content.Span)),
            UseChunkEncoding = false,
        };
        await _client.Value.PutObjectAsync(request, cancellation).ConfigureAwait(false);
    }

    private IOException Explain(AmazonS3Exception fault) => fault.ErrorCode == "NoSuchBucket"
        ? new IOException($"The bucket '{address.Bucket}' does not exist.")
        : new IOException($"The server answered {(int)fault.StatusCode} ({fault.ErrorCode}). {fault.Message}");

    private string KeyOf(string name) => address.Prefix + name;
}
