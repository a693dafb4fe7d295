using System.Buffers;
using ActorPhysics.Entities;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Akka.Testing.Tests.Keys;

/// <summary>A front end has no startup filter, so other middleware stands on both sides of the check.</summary>
public sealed class RefusalCheckTests
{
    [Theory]
    [InlineData("refusal", true)]
    [InlineData("own exception", true)]
    [InlineData("complete", true)]
    [InlineData("status after bytes", false)]
    [InlineData("status on starting", false)]
    public async Task A_repeat_is_told_of_the_first_request_however_its_refusal_comes_about(string way, bool hasBody)
    {
        await using WebService node = await WebService.StartAsync(physics => physics.AddEntity<Purse>("purse"));
        await node.Entities.AddAsync("a", 10);
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseTestServer();
        builder.Logging.ClearProviders();
        builder.Services.AddProblemDetails();
        await using WebApplication front = builder.Build();
        front.UseExceptionHandler(new ExceptionHandlerOptions { StatusCodeSelector = _ => 409 });
        front.UseEntityProblemDetails().UseStatusCodePages();
        front.MapPost("/", async (HttpResponse response) =>
            await (await node.Entities.CentsAsync("a") < 10
                ? RefuseAsync(response, way)
                : node.Entities.AddAsync("a", -10)));
        await front.StartAsync(CancellationToken.None);
        using HttpClient http = front.GetTestClient();

        Assert.Equal("200 ", await PostAsync(http, "k"));
        Assert.Matches(hasBody ? "^422 {[^{]*has taken effect[^{]*}$" : "^422 no$", await PostAsync(http, "k"));
        Assert.StartsWith("409", await PostAsync(http, "other"), StringComparison.Ordinal);

        // That refusal has closed its key.
        await node.Entities.AddAsync("a", 10);
        Assert.Matches("^409 .*has been refused", await PostAsync(http, "other"));
    }

    private static Task RefuseAsync(HttpResponse response, string way)
    {
        switch (way)
        {
            case "refusal":
                throw new RefusedException("No money.");
            case "own exception":
                throw new InvalidOperationException("No money.");
            case "complete":
                response.StatusCode = 409;
                return response.CompleteAsync();
            case "status after bytes":
                response.ContentType = "text/plain";
                response.BodyWriter.Write("no"u8);
                response.StatusCode = 409;
                return Task.CompletedTask;
            default:
                response.OnStarting(() => Task.FromResult(response.StatusCode = 409));
                return response.WriteAsync("no", CancellationToken.None);
        }
    }

    private static async Task<string> PostAsync(HttpClient http, string key)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/") { Headers = { { "Idempotency-Key", key } } };
        using HttpResponseMessage response = await http.SendAsync(request);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}";
    }
}
