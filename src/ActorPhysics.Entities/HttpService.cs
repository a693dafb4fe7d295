using System.Text.Json;

namespace ActorPhysics.Entities;

/// <summary>How one type of request is sent to a web service. The functions run for each attempt. See docs/guide/entities-web-services.md.</summary>
public sealed class HttpService<TRequest>
{
    /// <summary>Gives the client, as in <c>() => factory.CreateClient("cards")</c>. It is not disposed of.</summary>
    public required Func<HttpClient> Client { get; init; }

    /// <summary>POST by default. GET, HEAD and DELETE have no body.</summary>
    public HttpMethod Method { get; init; } = HttpMethod.Post;

    /// <summary>
    /// The path and query, relative to the client's base address, as in <c>refund => $"charges/{refund.Charge}/refunds"</c>. Each inserted value
    /// is escaped, so that it stays one segment or parameter. By default the base address itself.
    /// </summary>
    public Func<TRequest, FormattableString>? Path { get; init; }

    /// <summary>
    /// Adds headers or changes the HTTP request in any other way. It also gets the call's idempotency key. An <c>Idempotency-Key</c> header that it
    /// sets is sent in place of that key, and must be the same in every attempt.
    /// </summary>
    public Action<TRequest, string, HttpRequestMessage>? Configure { get; init; }

    /// <summary>How the service spells requests, replies and errors. By default names are in camel case, and enums go by name.</summary>
    public JsonSerializerOptions? Json { get; init; }

    /// <summary>The class of the service's error bodies, for <see cref="Answer{TRequest, TReply}.ErrorAs{TError}"/>.</summary>
    public Type? ErrorType { get; init; }

    /// <summary>The statuses that end the call at once although they are retried by default, as in <c>[404, 409]</c>. From 400 to 599.</summary>
    public IReadOnlyCollection<int> FinalStatuses { get; init; } = [];

    /// <summary>Takes the place of the path.</summary>
    internal Uri? Address { get; init; }
}
