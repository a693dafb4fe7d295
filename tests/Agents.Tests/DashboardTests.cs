using System.Net;
using System.Text.Json.Nodes;
using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Agents.Tests;

public sealed class DashboardTests : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("Development", "localhost", HttpStatusCode.OK)]
    [InlineData("Development", "rebound.test", HttpStatusCode.Forbidden)]
    [InlineData("Production", "localhost", HttpStatusCode.Forbidden)]
    public async Task Only_a_developer_on_the_same_machine_sees_a_chat(
        string environment, string hostHeader, HttpStatusCode expected)
    {
        await using AgentsHost host = await AgentsHost.StartAsync(environment);
        await host.PostAndSettleAsync("chats/one/messages", new Upload("hi"));
        _http.DefaultRequestHeaders.Host = hostHeader;

        HttpStatusCode status = default;
        await Eventually.HoldsAsync(
            async () =>
            {
                using HttpResponseMessage response =
                    await _http.GetAsync($"{host.Url}actorphysics/entity.json?type=chat&id=demo:one");
                status = response.StatusCode;
                return status != HttpStatusCode.ServiceUnavailable;
            },
            () => "The dashboard does not reach the shard.");

        Assert.Equal(expected, status);
    }

    [Fact]
    public async Task Refusals_pauses_and_failures_of_the_model_are_counted_apart_and_a_cancelled_call_is_not()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAsync("chats/held/messages", new Upload("/hold"));
        await host.UntilAsync(books => books.Running.Length == 1);
        await host.PostAndSettleAsync("chats/held/cancel");
        foreach (string word in (string[])["refuse", "busy", "break"])
        {
            await host.PostAsync($"chats/{word}/messages", new Upload($"/{word}"));
        }

        await host.SettleAsync(allowFailures: true);
        await host.AdvanceAsync(TimeSpan.FromSeconds(10));

        string view = "";
        await Eventually.HoldsAsync(
            async () => ModelIn(view = await _http.GetStringAsync($"{host.Url}actorphysics/application.json"))
                == "2 done, 1 refused, 1 postponed, 1 failed",
            () => view);

        static string? ModelIn(string view) => JsonNode.Parse(view)!["deliveries"]!.AsArray() is [{ } row]
            ? $"{row["done"]} done, {row["refused"]} refused, {row["postponed"]} postponed, "
                + $"{row["failures"]!.AsArray().Sum(cause => (int)cause!["count"]!)} failed"
            : null;
    }
}
