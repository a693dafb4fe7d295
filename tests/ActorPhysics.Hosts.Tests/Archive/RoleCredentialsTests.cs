using System.Collections.Concurrent;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Archive;

/// <summary>A node takes its keys from a pod's web identity. One server on loopback plays the token service and S3.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RoleCredentialsTests
{
    private readonly ConcurrentQueue<(string Authorization, string Token)> _requests = [];
    private int _issued;

    [UnixTheory]
    [InlineData("standalone")]
    [InlineData("akka")]
    public async Task A_node_signs_with_keys_that_arrive_in_pieces_and_are_renewed_at_each_use(string host)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using WebApplication server = builder.Build();
        server.Urls.Add("http://127.0.0.1:0");
        server.Run(AnswerAsync);
        await server.StartAsync(CancellationToken.None);
        string url = server.Urls.Single();
        await using var nodes = new NodeProcesses(count: 1, onAkka: host == "akka", settings: $$"""
            groups = [ { id = 1, name = config, machine = config, members = [1] } ]
            config.group = 1
            archive.address = "s3://archives/shop?endpoint={{url}}"
            """);
        string empty = nodes.Write("empty", "");

        // The variable for sockets is set, as it is for the nodes that "actorphysics cluster" starts.
        // The proxy keeps any request for AWS on loopback.
        string[] launcher =
        [
            "env", "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS=1", "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=",
            $"AWS_CONFIG_FILE={empty}", $"AWS_SHARED_CREDENTIALS_FILE={empty}", "AWS_REGION=us-east-1",
            $"AWS_ENDPOINT_URL_STS={url}", $"https_proxy={url}", $"HTTPS_PROXY={url}", "no_proxy=127.0.0.1", "NO_PROXY=127.0.0.1",
            "AWS_ROLE_ARN=arn:aws:iam::000000000000:role/archive", $"AWS_WEB_IDENTITY_TOKEN_FILE={nodes.Write("token", "made-up")}",
        ];

        await using CliProcess node = CliProcess.StartThrough(launcher, "node", "--host", host, "--config", nodes.ConfigOf(1), "--until-input-ends");

        await Eventually.HoldsAsync(() => Task.FromResult(!_requests.IsEmpty), () => node.Text);
        Assert.All(_requests.ToArray(), request =>
            Assert.Contains($"Credential=key-of-{request.Token}/", request.Authorization, StringComparison.Ordinal));
    }

    /// <summary>Each piece is sent by itself, so the reader catches up with the writer and has to wait.</summary>
    private async Task IssueKeysAsync(HttpContext context)
    {
        await context.Response.WriteAsync("<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>", context.RequestAborted);
        for (int piece = 0; piece < 50_000; piece++)
        {
            await context.Response.WriteAsync(" ", context.RequestAborted);
        }

        // The SDK renews keys that expire within a minute.
        string token = $"token-{Interlocked.Increment(ref _issued)}";
        string rest = $"""
            <Credentials>
              <AccessKeyId>key-of-{token}</AccessKeyId><SecretAccessKey>made-up</SecretAccessKey><SessionToken>{token}</SessionToken>
              <Expiration>{DateTime.UtcNow.AddSeconds(50):s}Z</Expiration>
            </Credentials>
            </AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
            """;
        await context.Response.WriteAsync(rest, context.RequestAborted);
    }

    private Task AnswerAsync(HttpContext context)
    {
        if (context.Request.Path == "/")
        {
            return IssueKeysAsync(context);
        }

        _requests.Enqueue((context.Request.Headers.Authorization.ToString(), context.Request.Headers["X-Amz-Security-Token"].ToString()));
        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        return Task.CompletedTask;
    }
}
