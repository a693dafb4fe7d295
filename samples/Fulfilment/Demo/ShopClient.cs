using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>Calls the front end for a tenant. Each tenant counts its idempotency keys from 1, so all use the same ones.</summary>
internal sealed class ShopClient(string url, RetryingClient http)
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web) { Converters = { new JsonStringEnumConverter() } };

    private readonly ConcurrentDictionary<string, int> _lastKeys = new(StringComparer.Ordinal);

    /// <summary>Returns false if the request was refused.</summary>
    public async Task<bool> TryPostAsync(string tenant, string path, object? body = null) =>
        await SendAsync(HttpMethod.Post, tenant, path, body) is not null;

    public async Task PostAsync(string tenant, string path, object? body = null) =>
        _ = await SendAsync(HttpMethod.Post, tenant, path, body) ?? throw Refusal(path);

    public async Task DeleteAsync(string tenant, string path) => _ = await SendAsync(HttpMethod.Delete, tenant, path) ?? throw Refusal(path);

    public async Task<T> GetAsync<T>(string tenant, string path) =>
        JsonSerializer.Deserialize<T>(await SendAsync(HttpMethod.Get, tenant, path) ?? throw Refusal(path), Json)!;

    /// <summary>The ids on all pages of a query for orders, in the order of the responses.</summary>
    public async Task<List<string>> QueryAsync(string tenant, string path)
    {
        List<string> ids = [];
        string query = path;
        while (true)
        {
            JsonElement page = await GetAsync<JsonElement>(tenant, query);
            ids.AddRange(page.GetProperty("items").EnumerateObject().Select(item => item.Name));
            if (page.GetProperty("next").GetString() is not { } next)
            {
                return ids;
            }

            query = $"{path}{(path.Contains('?') ? '&' : '?')}page={Uri.EscapeDataString(next)}";
        }
    }

    private static HttpRequestException Refusal(string path) => new($"The front end refused {path}.");

    private Task<string?> SendAsync(HttpMethod method, string tenant, string path, object? body = null) =>
        http.SendAsync(method, () => url + path, body, method == HttpMethod.Get ? null : NextKeyOf(tenant), ("Tenant", tenant));

    private string NextKeyOf(string tenant) => $"request-{_lastKeys.AddOrUpdate(tenant, 1, (_, last) => last + 1)}";
}
