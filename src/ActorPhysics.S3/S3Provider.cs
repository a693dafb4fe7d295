using ActorPhysics.Nodes.Backup.Stores;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;

namespace ActorPhysics.S3;

/// <summary>Opens <c>s3://BUCKET/PREFIX?region=NAME&amp;endpoint=URL</c>. See docs/operations/archive-stores.md.</summary>
internal sealed class S3Provider : IArchiveProvider
{
    /// <summary>What servers without regions expect in a signature.</summary>
    private const string DefaultRegion = "us-east-1";

    public IArchiveStore Open(ArchiveAddress address, Func<string, string?> environment)
    {
        address.AllowOptions("region");
        return new S3ArchiveStore(address, () => Connect(address, environment));
    }

    private static PoolThreadS3Client Connect(ArchiveAddress address, Func<string, string?> environment)
    {
        var config = new AmazonS3Config();
        string? region = address.Option("region");
        if (address.Endpoint is { } endpoint)
        {
            config.ServiceURL = endpoint.AbsoluteUri;
            config.AuthenticationRegion = region ?? Read(environment, "AWS_REGION") ?? DefaultRegion;
            config.ForcePathStyle = true;
        }
        else if (region is not null)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        // The caller tries again too, and should learn soon that the store is down.
        config.RetryMode = RequestRetryMode.Standard;
        config.MaxErrorRetry = 2;

        // Many compatible servers reject the SDK's trailing checksums, or store them as content. Each write carries an MD5 instead.
        config.RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED;
        config.ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED;
        return KeysIn(environment) is { } keys ? new PoolThreadS3Client(keys, config) : new PoolThreadS3Client(config);
    }

    /// <summary>With keys in the environment, the SDK asks no other source of credentials.</summary>
    private static AWSCredentials? KeysIn(Func<string, string?> environment)
    {
        if (Read(environment, "AWS_ACCESS_KEY_ID") is not { } id || Read(environment, "AWS_SECRET_ACCESS_KEY") is not { } secret)
        {
            return null;
        }

        string? token = Read(environment, "AWS_SESSION_TOKEN");
        return token is not null ? new SessionAWSCredentials(id, secret, token) : new BasicAWSCredentials(id, secret);
    }

    /// <summary>A secret that was made from a file often ends with a newline.</summary>
    private static string? Read(Func<string, string?> environment, string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;
}
