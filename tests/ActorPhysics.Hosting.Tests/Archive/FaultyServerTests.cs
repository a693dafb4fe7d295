using System.Net;
using System.Net.Sockets;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosting.Tests.Archive;

/// <summary>The stores of cloud providers on servers that are down, silent or not what they seem.</summary>
public sealed class FaultyServerTests
{
    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly (int, string) Done = (200, "");
    private static readonly (int, string) EmptyList = (200, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>");

    public static TheoryData<ArchiveKind> Kinds => [ArchiveKind.S3, ArchiveKind.Azure];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_server_that_is_down_fails_every_call(ArchiveKind kind)
    {
        string server = $"127.0.0.1:{LoopbackPorts.Find(1)[0]}";
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"http://{server}/tests");

        await RemoteStores.AssertEveryCallFailsAsync(store, server);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_call_to_a_silent_server_ends_at_its_time_limit(ArchiveKind kind)
    {
        var clock = new ManualClock();
        using TcpListener server = Listen();
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"http://{server.LocalEndpoint}/tests", clock);
        Task[] calls = RemoteStores.StartEveryCall(store, None);
        using TcpClient connection = await server.AcceptTcpClientAsync(None).AsTask().WaitAsync(Eventually.Patience, None);

        clock.Advance(TimeSpan.FromMinutes(10));

        await Assert.AllAsync(calls, async call =>
            Assert.Contains("did not answer within", (await Assert.ThrowsAsync<IOException>(() => call)).Message, StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_cancelled_call_ends_and_closes_its_connection(ArchiveKind kind)
    {
        using TcpListener server = Listen();
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"http://{server.LocalEndpoint}/tests", new ManualClock());
        using var cancellation = new CancellationTokenSource();
        Task read = store.ReadAsync("a", cancellation.Token);
        using TcpClient connection = await server.AcceptTcpClientAsync(None).AsTask().WaitAsync(Eventually.Patience, None);
        await connection.GetStream().ReadExactlyAsync(new byte[1], None);

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        await connection.GetStream().CopyToAsync(Stream.Null, None).WaitAsync(Eventually.Patience, None);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_404_of_another_kind_of_server_is_not_a_missing_object(ArchiveKind kind)
    {
        using var server = new ScriptedServer(_ => (404, "<html>Not found</html>"));
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"{server.Endpoint}/tests");

        await RemoteStores.AssertEveryCallFailsAsync(store, "answered 404");
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_web_page_is_not_an_empty_list(ArchiveKind kind)
    {
        using var server = new ScriptedServer(_ => (200, "<html><body>Sign in</body></html>"));
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(kind, $"{server.Endpoint}/tests");

        await Assert.ThrowsAsync<IOException>(() => store.ListAsync("", None));
    }

    [Theory]
    [InlineData(2)]
    [InlineData(int.MaxValue)]
    public async Task A_server_that_lets_several_writers_create_a_name_gets_no_object(int winners)
    {
        int writes = 0;
        using ScriptedServer server = NewS3Server(probe: () => ++writes <= winners ? Done : Error(412, "PreconditionFailed"), () => Done);
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(ArchiveKind.S3, server.Endpoint);

        // The server with a race would pass a second probe.
        for (int attempt = 0; attempt < 2; attempt++)
        {
            IOException fault = await Assert.ThrowsAsync<IOException>(() => store.TryCreateAsync("a", new byte[1], None));
            Assert.Contains("does not enforce conditional writes", fault.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(412, false)]
    public async Task A_write_that_meets_a_conflict_is_repeated(int secondStatus, bool isCreated)
    {
        var answers = new Queue<(int, string)>([Error(409, "ConditionalRequestConflict"), (secondStatus, "")]);
        using ScriptedServer server = NewS3Server(probe: () => Error(412, "PreconditionFailed"), answers.Dequeue);
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(ArchiveKind.S3, server.Endpoint);

        Assert.Equal(isCreated, await store.TryCreateAsync("a", new byte[1], None));
        Assert.Empty(answers);
    }

    [Fact]
    public async Task A_conflict_that_lasts_is_an_error_and_not_an_existing_object()
    {
        using ScriptedServer server = NewS3Server(probe: () => Error(412, "PreconditionFailed"), () => Error(409, "ConditionalRequestConflict"));
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(ArchiveKind.S3, server.Endpoint);

        IOException fault = await Assert.ThrowsAsync<IOException>(() => store.TryCreateAsync("a", new byte[1], None));
        Assert.Contains("ConditionalRequestConflict", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>Azure's pages hold 5,000 names, which the conformance tests do not reach.</summary>
    [Fact]
    public async Task A_list_of_Azure_has_all_pages_and_no_folders()
    {
        const string Folder = "<Blob><Name>p/a</Name><Properties/><Metadata><hdi_isfolder>true</hdi_isfolder></Metadata></Blob>";
        using var server = new ScriptedServer(request => request.QueryString["marker"] is null ? Page("p/a/1", "more") : Page("p/a/2", ""));
        using IArchiveStore store = RemoteStores.OpenWithMadeUpKey(ArchiveKind.Azure, $"{server.Endpoint}/tests");

        Assert.Equal(["a/1", "a/2"], await store.ListAsync("", None));

        static (int, string) Page(string name, string marker) => (200, $"""
            <EnumerationResults ServiceEndpoint="tests" ContainerName="archives">
              <Blobs>{Folder}<Blob><Name>{name}</Name><Properties/></Blob></Blobs><NextMarker>{marker}</NextMarker>
            </EnumerationResults>
            """);
    }

    /// <summary>It forbids deletes, which must not keep a store from writing.</summary>
    private static ScriptedServer NewS3Server(Func<(int, string)> probe, Func<(int, string)> write) => new(request => request.HttpMethod switch
    {
        "GET" => EmptyList,
        "PUT" when request.Url!.AbsolutePath.Contains("/_probes/", StringComparison.Ordinal) => probe(),
        "PUT" => write(),
        _ => Error(403, "AccessDenied"),
    });

    private static (int, string) Error(int status, string code) => (status, $"<Error><Code>{code}</Code><Message>No.</Message></Error>");

    private static TcpListener Listen()
    {
        var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        return server;
    }
}
