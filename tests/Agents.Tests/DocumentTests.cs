using ActorPhysics.Testing;

namespace ActorPhysics.Samples.Agents.Tests;

public sealed class DocumentTests
{
    private static readonly string[] AcquiredAndReleased = ["acquire/budget", "acquire/index", "release/index", "release/budget"];

    [Fact]
    public Task The_summaries_are_combined_in_the_order_of_their_passages() => SummarizeAsync(passages: 20);

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task A_thousand_passages_are_each_paid_once() => SummarizeAsync(passages: 1000);

    [Fact]
    public async Task A_wordy_summary_is_shortened()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAndSettleAsync("documents", new Upload("/long"));

        Assert.Equal(3, host.Books.Calls.Length);
        Assert.EndsWith("That is all.", host.Books.Calls[^1].Script.Texts[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refused_passage_stops_the_others_and_releases_the_resources()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        string name = await host.PostAndSettleAsync("documents", new Upload("/hold\n\nfine\n\n/refuse"));

        await host.UntilAsync(books => books.Running.Length == 0);
        Assert.Equal(AcquiredAndReleased, host.Books.ToolRequests);
        Assert.Contains("will not answer", (await host.GetAsync<DocumentView>($"documents/{name}")).Failure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_document_takes_only_its_own_tenants_places_until_it_is_cancelled()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        string name = await host.PostAsync("documents", new Upload(string.Join("\n\n", Enumerable.Repeat("/hold", 20))));
        await host.UntilAsync(books => books.Running.Length >= Setup.CallsPerTenant);
        await host.PostAsync("chats/one/messages", new Upload("same tenant"));
        await host.PostAsync("../other/chats/one/messages", new Upload("other tenant"));
        await host.UntilAsync(books => books.Calls.Length > Setup.CallsPerTenant);
        Assert.Equal("other tenant", Assert.Single(host.Books.Calls[Setup.CallsPerTenant..]).Script.Prompt);

        await host.PostAndSettleAsync($"documents/{name}/cancel");

        await host.UntilAsync(books => books.Running.Length == 0);
        Assert.Contains(host.Books.Calls, call => call.Script.Prompt == "same tenant");
        Assert.Equal(AcquiredAndReleased, host.Books.ToolRequests);
    }

    private static async Task SummarizeAsync(int passages)
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        string[] texts = [.. Enumerable.Range(0, passages).Select(number => $"{number} {new string('λ', 1000)}")];
        string name = await host.PostAsync("documents", new Upload(string.Join("\n\n", texts)));
        await host.UntilBilledAsync(passages + 1);
        await host.SettleAsync();

        Assert.Equal(passages + 1, host.Books.Calls.Length);
        Assert.InRange(host.Books.Calls.Max(call => call.Concurrency), 1, Setup.CallsPerTenant);
        Assert.Equal(texts.Select(text => $"You wrote \"{text[..60]}\". That is all."), host.Books.Calls[^1].Script.Texts[..^1]);
        Assert.Contains("the whole document", (await host.GetAsync<DocumentView>($"documents/{name}")).Summary, StringComparison.Ordinal);
        Assert.Equal(["acquire/budget", "acquire/index"], host.Books.ToolRequests);
    }
}
