using ActorPhysics.Samples.Agents.Mock;
using ActorPhysics.Testing;
using Microsoft.Extensions.AI;

namespace ActorPhysics.Samples.Agents.Tests;

public sealed class ChatTests
{
    private const string Messages = "chats/one/messages";

    [Fact]
    public async Task Tools_wait_for_the_approval_then_run_side_by_side_and_the_model_gets_their_results_in_order()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        var tools = new TaskCompletionSource();
        host.Provider.ToolsReleased = tools.Task;
        await host.PostAndSettleAsync(Messages, new Upload("/search /unknown /publish"));
        Assert.Empty(host.Books.ToolRequests);

        await host.PostAsync("chats/one/review", new Review(Approves: true));
        await host.UntilAsync(books => books.ToolRequests.Count == 2);
        tools.SetResult();
        await host.SettleAsync();

        string[] results = [.. host.Books.Calls[1].Script.Texts[2..].Select(text => text.Trim('"'))];
        Assert.Equal(["Done: search news", "Failed: There is no such tool.", "Done: publish news"], results);
        AIContent[] stored = [.. (await host.GetAsync<ChatMessage[]>(Messages)).SelectMany(message => message.Contents)];
        Assert.Equal(
            stored.OfType<FunctionCallContent>().Select(call => call.CallId), stored.OfType<FunctionResultContent>().Select(result => result.CallId));
    }

    [Fact]
    public async Task Without_a_review_for_a_day_the_model_learns_that_its_tool_is_declined()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAndSettleAsync(Messages, new Upload("/publish"));
        await host.AdvanceAsync(TimeSpan.FromHours(23));
        Assert.Single(host.Books.Calls);

        await host.AdvanceAsync(TimeSpan.FromHours(2));

        Assert.Contains("did not allow", host.Books.Calls[1].Script.Texts[^1], StringComparison.Ordinal);
        Assert.Empty(host.Books.ToolRequests);
    }

    [Fact]
    public async Task A_chat_goes_on_after_its_model_and_its_tool_were_cancelled()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAsync(Messages, new Upload("/hold"));
        await host.UntilAsync(books => books.Running.Length == 1);
        await host.PostAndSettleAsync("chats/one/cancel");
        await host.UntilAsync(books => books.Calls is [{ Outcome: Outcome.Disconnected }]);

        host.Provider.ToolsReleased = new TaskCompletionSource().Task;
        await host.PostAsync(Messages, new Upload("/search"));
        await host.UntilAsync(books => !books.ToolRequests.IsEmpty);
        await host.PostAndSettleAsync("chats/one/cancel");

        await host.PostAndSettleAsync(Messages, new Upload("again"));
        Assert.Equal("You wrote \"again\". That is all.", (await host.GetAsync<ChatMessage[]>(Messages))[^1].Text);
    }

    [Fact]
    public async Task A_busy_provider_gets_the_pause_that_it_asks_for()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAsync(Messages, new Upload("/busy"));
        await host.SettleAsync(allowFailures: true);

        await host.AdvanceAsync(TimeSpan.FromSeconds(4));
        Assert.Empty(host.Books.Calls);
        await host.AdvanceAsync(TimeSpan.FromSeconds(2));
        Assert.Single(host.Books.Calls);
    }

    [Fact]
    public async Task Half_a_reply_is_not_stored()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAsync(Messages, new Upload("/break hi"));
        await host.SettleAsync(allowFailures: true);
        await host.AdvanceAsync(TimeSpan.FromMinutes(1));

        Assert.Equal("You wrote \"hi\". That is all.", Assert.Single(await host.GetAsync<ChatMessage[]>($"{Messages}?from=1")).Text);
    }

    [Fact]
    public async Task Megabytes_of_text_and_an_image_reach_the_model_unchanged()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        byte[] image = new byte[2 << 20];
        new Random(1).NextBytes(image);
        string[] texts = [new('ж', 1_000_000), "<b>Größe</b> 🙂", new('文', 600_000)];

        await host.PostAndSettleAsync(Messages, new Upload(texts[0], image));
        await host.PostAndSettleAsync(Messages, new Upload(texts[1]));
        await host.PostAndSettleAsync(Messages, new Upload(texts[2]));

        Script last = host.Books.Calls[^1].Script;
        Assert.Equal(texts, last.Texts.Where((_, index) => index % 2 == 0));
        Assert.Equal($"data:image/png;base64,{Convert.ToBase64String(image)}", Assert.Single(last.Images));
        Assert.Equal(texts[0], (await host.GetAsync<ChatMessage[]>(Messages))[0].Text);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_hundred_rounds_of_tools_on_a_long_prompt_are_each_paid_once()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        await host.PostAsync(Messages, new Upload($"/loop /search {new string('x', 800_000)}"));
        await host.UntilBilledAsync(101);
        await host.SettleAsync();

        Assert.Equal(101, host.Books.Calls.Length);
        Assert.Equal(100, host.Books.ToolRequests.Count);
    }
}
