using ActorPhysics.Nodes.Backup.Stores;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>These tests only open stores, which contacts no server.</summary>
public sealed class StoreAddressTests
{
    [Theory]
    [InlineData("s3://backups", "s3://backups")]
    [InlineData("S3://backups/shop/env=live/\n", "s3://backups/shop/env=live")]
    [InlineData("s3://b/p?region=eu-west-1&endpoint=http%3A%2F%2F127.0.0.1%3A9", "s3://b/p?endpoint=http://127.0.0.1:9&region=eu-west-1")]
    [InlineData("azure://backups/shop/", "azure://backups/shop")]
    public void An_address_is_shown_in_one_form(string address, string location)
    {
        using IArchiveStore store = Open(address, $"AccountName=tests;AccountKey={RemoteStores.MadeUpKey};BlobEndpoint=http://127.0.0.1:9/tests");

        Assert.Equal(location, store.Location);
    }

    [Theory]
    [InlineData(" ", "is empty")]
    [InlineData("ftp://backups/SECRET", "unknown kind of store")]
    [InlineData("gs://backups/SECRET", "Google Cloud Storage is not supported")]
    [InlineData("s3:/backups/SECRET", "lacks '://'")]
    [InlineData("s3://", "name of the bucket")]
    [InlineData("s3://127.0.0.1:9/SECRET", "name of the bucket")]
    [InlineData("s3://backups/a//SECRET", "folder of the prefix")]
    [InlineData("s3://backups/../SECRET", "folder of the prefix")]
    [InlineData("s3://id:SECRET/x@backups/shop", "no user, key or password")]
    [InlineData("s3://backups?key=SECRET", "only the options region and endpoint")]
    [InlineData("s3://backups?SECRET", "NAME=VALUE")]
    [InlineData("s3://backups?region=a&region=b", "appear once")]
    [InlineData("s3://backups?region=a;key=SECRET", "the region must")]
    [InlineData("s3://backups?endpoint=localhost:9", "http:// or https://")]
    [InlineData("s3://backups?endpoint=http://id:SECRET%40127.0.0.1:9", "without a user")]
    [InlineData("azure://backups?endpoint=https://127.0.0.1:9?sig=SECRET", "or a query")]
    [InlineData("azure://backups?sig=SECRET", "only the options account and endpoint")]
    [InlineData("azure://backups?endpoint=http://127.0.0.1:9", "https://")]
    [InlineData("azure://backups?account=a&endpoint=https://127.0.0.1:9", "either")]
    [InlineData("azure://backups", "AZURE_STORAGE_CONNECTION_STRING")]
    [InlineData("AccountName=tests;AccountKey=SECRET", "connection string")]
    public void A_wrong_address_is_explained_and_not_repeated(string address, string reason)
    {
        ArgumentException fault = Assert.Throws<ArgumentException>(() => Open(address, connection: null));

        Assert.Contains(reason, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", fault.ToString(), StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("SECRET")]
    [InlineData("SECRET=1;SECRET=2")]
    [InlineData("AccountName=tests;AccountKey=SECRET!;BlobEndpoint=http://127.0.0.1:9/tests")]
    public void A_wrong_connection_string_is_not_repeated(string connection)
    {
        ArgumentException fault = Assert.Throws<ArgumentException>(() => Open("azure://backups", connection));

        Assert.Contains("is not a connection string", fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", fault.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Googles_interface_for_S3_is_refused_by_its_name()
    {
        // No client stands behind it, so nothing can be sent.
        var store = new ProbedArchiveStore(store: null!, new Uri("https://storage.googleapis.com"));

        IOException refusal = await Assert.ThrowsAsync<IOException>(() => store.TryCreateAsync("owner", default, CancellationToken.None));

        Assert.StartsWith("Google Cloud Storage is not supported", refusal.Message, StringComparison.Ordinal);
    }

    private static IArchiveStore Open(string address, string? connection) =>
        ArchiveStores.Open(address, name => name == "AZURE_STORAGE_CONNECTION_STRING" ? connection : null, TimeProvider.System);
}
