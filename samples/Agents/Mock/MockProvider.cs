using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Hosting;

namespace ActorPhysics.Samples.Agents.Mock;

/// <summary>A server on loopback with OpenAI's streaming chat completions, the agent's tools, and a document's resources.</summary>
public sealed class MockProvider : IAsyncDisposable
{
    private readonly ConcurrentDictionary<string, bool> _failedPrompts = [];
    private readonly WebApplication _server;
    private readonly TimeSpan _pausePerToken;

    private MockProvider(TimeSpan pausePerToken)
    {
        _pausePerToken = pausePerToken;

        // An empty builder ignores the settings of the service, which may share its process.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddRoutingCore().AddSingleton<IHostLifetime, IgnoreSignals>();
        _server = builder.Build();
        _server.MapPost("/v1/chat/completions", CompleteAsync);
        _server.MapPost("/tools/{*path}", UseToolAsync);
    }

    public Books Books { get; } = new();

    /// <summary>Tools and resources answer once this task has completed.</summary>
    public Task ToolsReleased { get; set; } = Task.CompletedTask;

    public string Endpoint => $"{_server.Urls.Single()}/v1";

    public string Tools => $"{_server.Urls.Single()}/tools/";

    public static async Task<MockProvider> StartAsync(TimeSpan pausePerToken = default)
    {
        var provider = new MockProvider(pausePerToken);
        await provider._server.StartAsync(CancellationToken.None);
        return provider;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static IResult Error(int status, string message) => Results.Json(new { error = new { message } }, statusCode: status);

    private static Task SendAsync(HttpContext http, object delta, string? finishReason = null)
    {
        object[] choices = [new { index = 0, delta, finish_reason = finishReason }];
        var chunk = new { id = http.TraceIdentifier, @object = "chat.completion.chunk", created = 0, model = "mock", choices };
        return http.Response.WriteAsync($"data: {JsonSerializer.Serialize(chunk)}\n\n", http.RequestAborted);
    }

    private static async Task FinishAsync(HttpContext http, string[] tools)
    {
        foreach ((int index, string name) in tools.Index())
        {
            var call = new { index, id = $"call_{Guid.NewGuid():N}", type = "function", function = new { name, arguments = """{"text":"news"}""" } };
            await SendAsync(http, new { tool_calls = new[] { call } });
        }

        await SendAsync(http, new { }, tools.Length == 0 ? "stop" : "tool_calls");
        await http.Response.WriteAsync("data: [DONE]\n\n", http.RequestAborted);
    }

    private async Task<string> UseToolAsync(string path, JsonObject arguments, CancellationToken cancellation)
    {
        Books.ToolRequests.Enqueue(path);
        await ToolsReleased.WaitAsync(cancellation);
        return $"Done: {path} {arguments["text"]}";
    }

    private async Task<IResult> CompleteAsync(JsonObject request, HttpContext http)
    {
        var script = new Script(request);
        if (script.Has("refuse") || script.LacksToolResult)
        {
            return Error(StatusCodes.Status400BadRequest, script.LacksToolResult ? "A tool call has no result." : "The mock will not answer that.");
        }

        if (FailsOnce(script, "busy"))
        {
            http.Response.Headers.RetryAfter = "5";
            return Error(StatusCodes.Status429TooManyRequests, "Too many requests.");
        }

        BilledCall call = Books.Open(http.Request.Headers.Authorization.ToString().Split(' ')[^1], script);
        try
        {
            await StreamAsync(http, call);
        }
        catch (OperationCanceledException)
        {
            call.Outcome = Outcome.Disconnected;
        }

        return Results.Empty;
    }

    private bool FailsOnce(Script script, string command) => script.Has(command) && _failedPrompts.TryAdd(script.Prompt, value: true);

    private async Task StreamAsync(HttpContext http, BilledCall call)
    {
        http.Response.ContentType = "text/event-stream";
        await SendTokensAsync(http, call.Script.Opening);
        if (FailsOnce(call.Script, "break"))
        {
            call.Outcome = Outcome.Disconnected;
            return;
        }

        if (call.Script.Has("hold"))
        {
            await call.Released.WaitAsync(http.RequestAborted);
        }

        await SendTokensAsync(http, call.Script.Rest);

        // The books close first, or the tenant's next call could seem to overlap this one.
        call.Outcome = Outcome.Completed;
        await FinishAsync(http, call.Script.ToolCalls);
    }

    private async Task SendTokensAsync(HttpContext http, string text)
    {
        foreach (string token in text.EnumerateRunes().Chunk(4).Select(runes => string.Concat(runes)))
        {
            await Task.Delay(_pausePerToken, http.RequestAborted);
            await SendAsync(http, new { role = "assistant", content = token });
        }
    }

    /// <summary>Leaves Ctrl+C to the program that has started the mock.</summary>
    private sealed class IgnoreSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
