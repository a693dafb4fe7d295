using System.Net;
using System.Text.Json;

namespace ActorPhysics.Samples.Agents;

public sealed record ToolCall(FunctionCallContent Function) : IRequest<ChatMessage>
{
    public ChatMessage WithResult(string result) => new(ChatRole.Tool, [new FunctionResultContent(Function.CallId, result)]);
}

/// <summary>Each tool is a route of a web service, which gets the model's arguments as its body.</summary>
internal sealed class Tools(IHttpClientFactory clients, FileStore files)
{
    public const string Destination = "tools";

    private static readonly JsonElement Arguments = JsonElement.Parse("""{"type":"object","properties":{"text":{"type":"string"}}}""");

    public static AITool[] Declarations { get; } =
    [
        AIFunctionFactory.CreateDeclaration("search", "Searches the knowledge base for the text.", Arguments),
        AIFunctionFactory.CreateDeclaration("publish", "Publishes the text.", Arguments),
    ];

    public static bool NeedsApproval(ToolCall tool) => tool.Function.Name == "publish";

    public HttpClient Connect() => clients.CreateClient(Destination);

    public async Task<ChatMessage> RunAsync(ToolCall tool, CallAttempt call)
    {
        // The model chooses the name, so it must not reach other routes.
        if (!Declarations.Any(declared => declared.Name == tool.Function.Name))
        {
            throw new RefusedException("There is no such tool.");
        }

        using HttpClient http = Connect();
        http.DefaultRequestHeaders.Add("Idempotency-Key", call.IdempotencyKey);
        using HttpResponseMessage response = await http.PostAsJsonAsync(tool.Function.Name, tool.Function.Arguments, call.Cancellation);

        // The model reads a complaint about its arguments like any result. Other failures are retried.
        if (response.StatusCode != HttpStatusCode.BadRequest)
        {
            response.EnsureSuccessStatusCode();
        }

        return await files.StoreIfLargeAsync(tool.WithResult(await response.Content.ReadAsStringAsync(call.Cancellation)));
    }
}
