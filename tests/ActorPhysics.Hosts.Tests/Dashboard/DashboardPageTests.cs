using System.Text.Json;
using System.Text.RegularExpressions;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DashboardPageTests(Browser browser) : IClassFixture<Browser>
{
    private const string Markup = "\"><img src=x onerror=alert(1)></script><b>&amp;</b>";

    [BrowserFact]
    public async Task The_page_follows_a_kill_of_the_leader()
    {
        await using var nodes = new NodeProcesses();
        int[] ports = LoopbackPorts.Find(3);
        await Task.WhenAll(ports.Select((port, i) => File.AppendAllTextAsync(
            nodes.ConfigOf(i + 1), $"\nactorphysics.http {{ address = \"127.0.0.1:{port}\", dashboard-token = {ParcelService.Token} }}")));
        await nodes.StartAllAsync();
        IPage page = await browser.OpenAsync($"http://127.0.0.1:{ports[0]}/?token={ParcelService.Token}", width: 1280);
        await page.ClickAsync("#groups a");
        int leader = (await page.Locator("#entry dd", new() { HasText = "by n" }).InnerTextAsync()).Split("by n")[1][0] - '0';
        (int serving, int third) = leader == 1 ? (2, 3) : (1, 5 - leader);
        if (serving != 1)
        {
            page = await browser.OpenAsync($"http://127.0.0.1:{ports[1]}/?token={ParcelService.Token}", width: 1280);
            await page.ClickAsync("#groups a");
        }

        await nodes.KillAsync(leader);

        await Expect(page.Locator("#figures dd bdi").First).ToHaveTextAsync(new Regex($"^n[{serving}{third}]$", RegexOptions.None, TimeSpan.FromMinutes(1)));
        await Expect(page.Locator("#members tr", new() { HasText = $"n{leader}" })).ToContainTextAsync("no answer");
        await Expect(page.Locator("#history text", new() { HasText = "epoch" }).Nth(1)).ToBeAttachedAsync();
        await Expect(page.Locator("#summary")).ToContainTextAsync("degraded");
        await Expect(page.Locator("#group-findings")).ToContainTextAsync($"127.0.0.1:{nodes.Ports[leader - 1]}");

        await nodes.KillAsync(third);
        await Expect(page.Locator("#title")).ToContainTextAsync("no quorum");
        await nodes.KillAsync(serving);
        await Expect(page.Locator("#alert")).ToContainTextAsync("cannot be refreshed");
        Assert.Empty(browser.Problems);
    }

    [BrowserFact]
    public async Task A_thousand_groups_fit_a_phone_under_a_prefix_and_markup_stays_text()
    {
        await using var shop = new ShopApplication(Host.Standalone, groups: 1000);
        shop.App.MapGroup("/admin").MapActorPhysicsDashboard("/cluster").AllowAnonymous();
        await shop.App.StartAsync(CancellationToken.None);
        await shop.EmitAsync(Markup);
        IPage page = await browser.OpenAsync($"{shop.Url}/admin/cluster", width: 360);

        await page.ClickAsync("#pager >> text=Next");
        await Expect(page.Locator("#pager")).ToContainTextAsync("26–50 of 1,000");
        await page.FillAsync("#filter", "shop-99");
        await Expect(page.Locator("#groups tbody tr")).ToHaveCountAsync(11);
        await page.FillAsync("#filter", "mail");
        await page.ClickAsync("#groups a");
        await Expect(page.Locator("#effects td[data-label=Key]")).ToHaveTextAsync(Markup);
        await Expect(page.Locator("#queues td[data-label=State]")).ToHaveTextAsync("running");
        await Expect(page.Locator("#figures dd bdi").First).ToHaveTextAsync("n1");
        await Expect(page.Locator("#members td bdi").First).ToHaveTextAsync("n1");
        await page.Locator("#history a").First.ClickAsync();
        await Expect(page.Locator("#entry dd").First).ToContainTextAsync("1 of epoch");

        // Settings refuse such names, so they are put into the server's answers.
        await page.RouteAsync("**/*.json*", async route =>
        {
            string json = await (await route.FetchAsync(new() { Timeout = 0 })).TextAsync();
            string body = Regex.Replace(
                json, "\"(mail|n1|node-1|post)\"", JsonSerializer.Serialize(Markup), RegexOptions.NonBacktracking);
            await route.FulfillAsync(new() { ContentType = "application/json", Body = body });
        });
        await ShowsMarkupAsTextAsync("#members");
        await page.ClickAsync(".brand");
        await ShowsMarkupAsTextAsync("#nodes");
        await Expect(page.Locator("#capacity td[data-label='Memory left']")).ToContainTextAsync("iB");
        await Expect(page.Locator("#consumers")).ToContainTextAsync("No leader reports");
        await page.UnrouteAllAsync(new() { Behavior = UnrouteBehavior.IgnoreErrors });
        Assert.Empty(browser.Problems);

        async Task ShowsMarkupAsTextAsync(string part)
        {
            await Expect(page.Locator(part)).ToContainTextAsync(Markup);
            Assert.Equal(0, await page.Locator("main img, main b").CountAsync());
            Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 360);
        }
    }
}
