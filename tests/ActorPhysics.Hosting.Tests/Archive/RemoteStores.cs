using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>Opens stores with an explicit endpoint and key, so that no SDK looks for either.</summary>
internal static class RemoteStores
{
    public const string MadeUpKey = "MadeUpKeyMadeUpKeyMadeUp";

    public static IArchiveStore OpenWithMadeUpKey(ArchiveKind kind, string endpoint, TimeProvider? clock = null)
    {
        Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
        var environment = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["AWS_ACCESS_KEY_ID"] = "tests",
            ["AWS_SECRET_ACCESS_KEY"] = MadeUpKey,
            ["AZURE_STORAGE_CONNECTION_STRING"] = $"AccountName=tests;AccountKey={MadeUpKey};BlobEndpoint={endpoint}",
        };
        string address = kind == ArchiveKind.S3 ? $"s3://{TestArchives.Bucket}/p?endpoint={endpoint}" : $"azure://{TestArchives.Bucket}/p";
        return ArchiveStores.Open(address, environment.GetValueOrDefault, clock ?? TimeProvider.System);
    }

    public static Task[] StartEveryCall(IArchiveStore store, CancellationToken cancellation) =>
    [
        store.TryCreateAsync("a", new byte[1], cancellation),
        store.ReadAsync("a", cancellation),
        store.ListAsync("", cancellation),
        store.DeleteAsync("a", cancellation),
    ];

    public static Task AssertEveryCallFailsAsync(IArchiveStore store, string reason) =>
        Assert.AllAsync(StartEveryCall(store, CancellationToken.None), async call =>
        {
            IOException fault = await Assert.ThrowsAsync<IOException>(() => call);
            Assert.Contains(store.Location, fault.Message, StringComparison.Ordinal);
            Assert.Contains(reason, fault.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(MadeUpKey, fault.ToString(), StringComparison.Ordinal);
        });
}
