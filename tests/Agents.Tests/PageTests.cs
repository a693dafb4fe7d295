using ActorPhysics.Hosts.Tests.Dashboard;
using ActorPhysics.Samples.Agents.Mock;
using ActorPhysics.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Samples.Agents.Tests;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class PageTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public async Task Tokens_appear_before_the_reply_has_ended_and_again_after_a_reload()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        IPage page = await browser.OpenAsync(host.Url, width: 800);
        ILocator draft = page.Locator("#draft:visible");
        await SendAsync(page, "/hold <i>Привет</i>");
        await Expect(draft).ToHaveTextAsync("You wrote \"<i>Привет</i>\".");

        await page.ReloadAsync();
        await Expect(draft).ToHaveTextAsync("You wrote \"<i>Привет</i>\".");
        host.Books.Running.Single().Release();

        await Expect(page.Locator("#history p")).ToHaveTextAsync(["/hold <i>Привет</i>", "You wrote \"<i>Привет</i>\". That is all."]);
        await Expect(draft).ToHaveCountAsync(0);
        Assert.Single(host.Books.Calls);
        Assert.Empty(browser.Problems);
    }

    [BrowserFact]
    public async Task The_user_declines_a_tool_approves_the_next_and_cancels_a_reply_about_an_image()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        IPage page = await browser.OpenAsync(host.Url, width: 400);
        await SendAsync(page, "/publish this");
        await page.ClickAsync("#decline");
        await SendAsync(page, "/publish that");
        await page.ClickAsync("#approve");
        await Expect(page.Locator(".tool")).ToHaveTextAsync(["The user did not allow this.", "Done: publish news"]);
        Assert.Equal(["publish"], host.Books.ToolRequests);

        await Expect(page.Locator("#text")).ToBeEmptyAsync();
        await page.SetInputFilesAsync("#image", new FilePayload { Name = "a.gif", MimeType = "image/gif", Buffer = [0, 128, 255] });
        await SendAsync(page, "/hold look");
        await Expect(page.Locator("#draft:visible")).ToHaveTextAsync("You wrote \"look\".");
        await Expect(page.Locator(".user img")).ToHaveAttributeAsync("src", "data:image/gif;base64,AID/");
        await page.ClickAsync("#cancel");

        await Expect(page.Locator("#status")).ToHaveTextAsync("Cancelled.");
        await Expect(page.Locator(".assistant:visible").Last).ToHaveTextAsync("You wrote \"look\".");
        await page.ReloadAsync();
        await Expect(page.Locator("#history p").Last).ToHaveTextAsync("You wrote \"look\".");
        await host.UntilAsync(books => books.Calls[^1].Outcome == Outcome.Disconnected);
        Assert.Empty(browser.Problems);
    }

    [BrowserFact]
    public async Task The_page_says_while_it_has_lost_its_server_and_follows_a_reply_that_outgrows_the_window()
    {
        await using AgentsHost host = await AgentsHost.StartAsync();
        IPage page = await browser.OpenAsync(host.Url, width: 400);
        await page.RouteAsync("**/tokens", route => route.AbortAsync());
        await page.ReloadAsync();
        await Expect(page.Locator("#connection")).ToContainTextAsync("lost");

        // The tokens come after the page has shown the new step, so only they can move it.
        await page.AddStyleTagAsync(new() { Content = "#draft { font-size: 200px }" });
        await SendAsync(page, "/hold on");
        await Expect(page.Locator("#status")).ToHaveTextAsync("Writing…");
        await page.UnrouteAllAsync();
        await Expect(page.Locator("#draft")).ToHaveTextAsync("You wrote \"on\".");
        await Expect(page.Locator("#connection")).ToBeHiddenAsync();
        await Expect(page.Locator("h1")).Not.ToBeInViewportAsync();
        await Expect(page.Locator("#cancel")).ToBeInViewportAsync();

        await host.PostAndSettleAsync($"chats/{new Uri(page.Url).Fragment[1..]}/cancel");
        await host.StopAsync();
        await Expect(page.Locator("#connection")).ToBeInViewportAsync();
        Assert.Empty(browser.Problems);
    }

    private static async Task SendAsync(IPage page, string text)
    {
        await page.FillAsync("#text", text);
        await page.ClickAsync("#send");
    }
}
