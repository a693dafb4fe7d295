using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Archive;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LongListingTests
{
    [UnixFact]
    public async Task A_listing_that_arrives_in_pieces_does_not_hang_a_process_with_inline_socket_completions()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using WebApplication server = builder.Build();
        server.Urls.Add("http://127.0.0.1:0");
        server.Run(ListAsync);
        await server.StartAsync(CancellationToken.None);
        string[] launcher =
        [
            "env", "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS=1", "AWS_EC2_METADATA_DISABLED=true",
            "AWS_ACCESS_KEY_ID=made-up", "AWS_SECRET_ACCESS_KEY=made-up",
        ];

        CliResult result = await Cli.Tests.Cli.RunThroughAsync(launcher, "archive", $"s3://archives/shop?endpoint={server.Urls.Single()}");

        Assert.Contains("has no restore point", result.Errors, StringComparison.Ordinal);
    }

    /// <summary>Each piece is sent by itself, so the reader catches up with the writer and has to wait.</summary>
    private static async Task ListAsync(HttpContext context)
    {
        await context.Response.WriteAsync("<ListBucketResult><IsTruncated>false</IsTruncated>", context.RequestAborted);
        for (int piece = 0; piece < 50_000; piece++)
        {
            await context.Response.WriteAsync(" ", context.RequestAborted);
        }

        await context.Response.WriteAsync("</ListBucketResult>", context.RequestAborted);
    }
}
