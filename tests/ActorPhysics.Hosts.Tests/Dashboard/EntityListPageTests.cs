using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EntityListPageTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public async Task The_list_of_entities_is_live_and_can_be_searched()
    {
        await using var service = new ParcelService(physics => physics.AddEntity<RunningCallTests.Film>("film"));
        await service.App.StartAsync(CancellationToken.None);
        await service.Entities.Get<Parcel>("ben").AskAsync(new Weigh(1));
        IPage page = await browser.OpenAsync($"{service.MonitoringUrl}/?token={ParcelService.Token}", width: 1280);

        await Expect(page.Locator("#types a")).ToBeInViewportAsync();
        await page.ClickAsync("#types >> text=parcel");
        await FollowsChangesAsync(page, service.Entities);
        await SearchesAsync(page);

        await page.UncheckAsync("#live");
        await Expect(page.Locator("#polled-at")).ToContainTextAsync(":");
        Assert.Empty(browser.Problems);
    }

    private static async Task FollowsChangesAsync(IPage page, EntityClient entities)
    {
        await Expect(page.Locator("#found td a")).ToHaveTextAsync(["ben"]);
        await page.FocusAsync("#found td a");
        await entities.Get<Parcel>("anna").AskAsync(new Ship("slow"));
        await entities.Get<Parcel>("anna").AskAsync(new Weigh(1));

        await Expect(page.Locator("#found td a")).ToHaveTextAsync(["anna", "ben"]);
        await Expect(page.Locator("#failures")).ToContainTextAsync("no route");
        await Expect(page.Locator(":focus")).ToHaveTextAsync("ben");
    }

    private static async Task SearchesAsync(IPage page)
    {
        await page.FillAsync("#prefix", " ben\u00a0 ");
        await Expect(page.Locator("#found td a")).ToHaveTextAsync(["ben"]);

        await page.EvaluateAsync("location.hash = 'view=search&type=parcle'");
        await Expect(page.Locator("#found")).ToContainTextAsync("no node knows the entity type 'parcle'");
        await page.EvaluateAsync("location.hash = 'view=search&type=film'");
        await Expect(page.Locator("#found")).ToHaveTextAsync("No id begins like that.");
    }
}
