using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>What S3 and Azure keep of deleted objects. The servers are scripted, because Azurite has neither versions nor soft delete.</summary>
public sealed class RemoteRemnantTests
{
    private const string Whole = "<IsTruncated>false</IsTruncated>";
    private const string Denied = "<Error><Code>AccessDenied</Code></Error>";

    [Theory]
    [InlineData("Enabled")]
    [InlineData("Suspended")]
    public async Task An_earlier_version_is_found_on_a_later_page_and_a_delete_marker_is_none(string status)
    {
        const string First = "<IsTruncated>true</IsTruncated><NextKeyMarker>p/b</NextKeyMarker><NextVersionIdMarker>7</NextVersionIdMarker>"
            + "<Version><Key>p/a</Key><VersionId>1</VersionId><IsLatest>true</IsLatest></Version>"
            + "<DeleteMarker><Key>p/b</Key><IsLatest>false</IsLatest></DeleteMarker>";
        const string Second = Whole + "<Version><Key>p/b</Key><VersionId>null</VersionId><IsLatest>false</IsLatest></Version>";

        StoreRemnants found = await FindAsync(
            ArchiveKind.S3, ("versioning", $"<Status>{status}</Status>"), ("version-id-marker=7", Second), ("versions", First), ("", Whole));

        Assert.Equal(["earlier versions: 1, such as 'b'"], found.Findings);
        Assert.Contains("versioning", Assert.Single(found.Caveats), StringComparison.Ordinal);
        Assert.Empty(found.Doubts);
    }

    [Fact]
    public async Task An_unfinished_upload_is_found_in_a_bucket_that_never_had_versions()
    {
        StoreRemnants found = await FindAsync(
            ArchiveKind.S3, ("versions", Denied), ("uploads", Whole + "<Upload><Key>p/a</Key></Upload>"), ("", Whole));

        Assert.Equal(["unfinished multipart uploads: 1, such as 'a'"], found.Findings);
        Assert.Empty(found.Doubts.Concat(found.Caveats));
    }

    [Fact]
    public async Task An_unfinished_upload_is_found_by_a_server_that_lists_none_under_a_prefix()
    {
        const string Uploads = Whole + "<Upload><Key>other/a</Key></Upload><Upload><Key>p/b</Key></Upload>";

        StoreRemnants found = await FindAsync(ArchiveKind.S3, ("prefix=p", Whole), ("uploads", Uploads), ("", Whole));

        Assert.Equal(["unfinished multipart uploads: 1, such as 'b'"], found.Findings);
    }

    [Theory]
    [InlineData(ArchiveKind.S3, "version", "s3:ListBucketVersions")]
    [InlineData(ArchiveKind.S3, "uploads", "s3:ListBucketMultipartUploads")]
    [InlineData(ArchiveKind.Azure, "deleted", "403")]
    public async Task A_refused_list_is_a_doubt(ArchiveKind kind, string query, string reason)
    {
        StoreRemnants found = await FindAsync(kind, (query, Denied), ("", Whole + "<Blobs/>"));

        Assert.Contains(reason, Assert.Single(found.Doubts), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("deleted", "<Deleted>true</Deleted>", "soft-deleted blobs")]
    [InlineData("snapshots", "<Snapshot>2027-01-01T00:00:00Z</Snapshot>", "snapshots")]
    [InlineData("versions", "<VersionId>1</VersionId>", "earlier versions")]
    public async Task A_hidden_blob_is_found_and_a_current_one_is_none(string query, string mark, string kind)
    {
        const string Written = "<Properties><Last-Modified>Fri, 01 Jan 2027 10:00:00 GMT</Last-Modified></Properties>";
        const string Current = "<Blob><Name>p/b</Name><VersionId>2</VersionId><IsCurrentVersion>true</IsCurrentVersion><Properties/></Blob>";

        StoreRemnants found = await FindAsync(
            ArchiveKind.Azure,
            (query, $"<Blobs><Blob><Name>p/a</Name>{mark}{Written}</Blob>{Current}</Blobs>"),
            ("properties", "<DeleteRetentionPolicy><Enabled>true</Enabled><Days>7</Days></DeleteRetentionPolicy>"),
            ("", "<Blobs/>"));

        Assert.Equal([$"{kind}: 1, such as 'a', which is the oldest and was written at 2027-01-01T10:00:00Z"], found.Findings);
        Assert.Matches("has versioning.*has soft delete.*7 days", string.Concat(found.Caveats));
    }

    /// <summary>A request gets the first answer whose word is in its query.</summary>
    private static async Task<StoreRemnants> FindAsync(ArchiveKind kind, params (string Word, string Body)[] answers)
    {
        using var server = new ScriptedServer(request =>
        {
            string body = answers.First(each => request.Url!.Query.Contains(each.Word, StringComparison.OrdinalIgnoreCase)).Body;
            string root = request.QueryString["comp"] == "properties" ? "StorageServiceProperties" : "EnumerationResults";
            return body == Denied ? (403, body) : (200, $"<{root}>{body}</{root}>");
        });
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"{server.Endpoint}/tests");
        var found = new StoreRemnants(_ => true);
        await store.FindRemnantsAsync(found, CancellationToken.None);
        return found;
    }
}
