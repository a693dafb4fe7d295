using System.Net.ServerSentEvents;
using System.Text.Json;
using ActorPhysics.Samples.Agents.Mock;

namespace ActorPhysics.Samples.Agents.Audit;

/// <summary>A chat with one message, whose text identifies its calls in the provider's books.</summary>
internal sealed record Turn(string Tenant, string Name, bool IsHeld)
{
    public string Path => $"/tenants/{Tenant}/chats/{Name}";

    public string Prompt => $"{(IsHeld ? "/hold " : "")}@{Tenant} {Name}";

    public string Opening => $"You wrote \"@{Tenant} {Name}\".";
}

/// <summary>The chats of one trial. Three tenants each want two calls more than they may have, and the provider holds each in mid-reply.</summary>
internal sealed class Load(string name, Cluster cluster, Books books, CancellationToken cancellation)
{
    private const int ShortChats = 16;
    private const int WaitingPerTenant = 2;

    public static string[] Tenants { get; } = ["ash", "elm", "oak"];

    public List<Turn> Turns { get; } = [];

    public Turn[] Running => [.. Turns.Where(turn => CallsOf(turn).Any(call => call.Outcome == Outcome.Running))];

    public IEnumerable<BilledCall> CallsOf(Turn turn) => books.Calls.Where(call => call.Script.Prompt == turn.Prompt);

    /// <summary>Begins chats until each tenant runs all the calls that it may.</summary>
    public async Task FillAsync(int waitingPerTenant = WaitingPerTenant)
    {
        foreach (string tenant in Tenants)
        {
            int open = Turns.Count(turn => turn.Tenant == tenant && !IsCompleted(turn));
            await BeginAsync(tenant, Setup.CallsPerTenant + waitingPerTenant - open, isHeld: true);
        }

        await Wait.UntilAsync(() => books.Running.Length >= Tenants.Length * Setup.CallsPerTenant);
    }

    /// <summary>Has a fourth tenant's chats answered. So the present leaders are making calls, and the others' backlog does not stop them.</summary>
    public async Task ServeAnotherTenantAsync() => await Task.WhenAll((await BeginAsync("yew", ShortChats, isHeld: false)).Select(WaitForEndAsync));

    /// <summary>Releases the running calls and those that follow them.</summary>
    public async Task FinishAsync()
    {
        await Wait.UntilAsync(() =>
        {
            Array.ForEach(books.Running, call => call.Release());
            return Turns.TrueForAll(IsCompleted);
        });
        await Task.WhenAll(Turns.Select(WaitForEndAsync));
    }

    public async Task<string> ReadHistoryAsync(Turn turn) =>
        string.Join(" | ", (await GetAsync<ChatMessage[]>($"{turn.Path}/messages")).Select(message => message.Text));

    /// <summary>Reads what the provider has sent so far, as a browser does, through a node that does not run the call.</summary>
    public async Task<string> ReadTokensAsync(Turn turn)
    {
        int node = Cluster.Nodes.First(node => Cluster.NameOf(node) != CallsOf(turn).Last().ApiKey);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await using Stream events = await http.GetStreamAsync($"{cluster.UrlOf(node)}{turn.Path}/tokens", cancellation);
        string text = "";
        await foreach (SseItem<string> item in SseParser.Create(events).EnumerateAsync(cancellation))
        {
            text = item.EventType switch
            {
                "reset" => "",
                "message" => text + string.Concat(JsonSerializer.Deserialize<string[]>(item.Data)!),
                _ => text,
            };
            if (text.Length >= turn.Opening.Length)
            {
                break;
            }
        }

        return text;
    }

    private bool IsCompleted(Turn turn) => CallsOf(turn).Any(call => call.Outcome == Outcome.Completed);

    private async Task<Turn[]> BeginAsync(string tenant, int count, bool isHeld)
    {
        Turn[] turns = [.. Enumerable.Range(Turns.Count, count).Select(number => new Turn(tenant, $"{name}-{number}", isHeld))];
        Turns.AddRange(turns);
        await Task.WhenAll(turns.Select(turn => cluster.SendAsync(HttpMethod.Post, $"{turn.Path}/messages", new Upload(turn.Prompt))));
        return turns;
    }

    private Task WaitForEndAsync(Turn turn) =>
        Wait.UntilAsync(async () => (await GetAsync<JsonElement>(turn.Path)).GetProperty("hasEnded").GetBoolean(), $"{turn.Path} has ended");

    private async Task<T> GetAsync<T>(string path) =>
        JsonSerializer.Deserialize<T>(await cluster.SendAsync(HttpMethod.Get, path), AIJsonUtilities.DefaultOptions)!;
}
