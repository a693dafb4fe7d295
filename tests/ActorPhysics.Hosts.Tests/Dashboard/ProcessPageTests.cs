using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities.Processes;
using ActorPhysics.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ProcessPageTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public async Task The_page_leads_from_the_count_of_a_step_to_the_failure_and_the_timeline_of_a_process()
    {
        await using var service = new ParcelService(physics => physics.AddEntity<Bill>("bill").AddEntity<BillNumbers>("numbers").ConfigureEffects(
            (effects, _) => effects.AddService<Collect, string>("cards", (_, _, _) => throw new IOException("no <b>line</b>"))));
        await service.App.StartAsync(CancellationToken.None);
        await service.Entities.Get<Bill>("stuck").AskAsync(new IssueBill("good"));
        await service.Entities.Get<Bill>("void").AskAsync(new VoidBill());
        await HostCluster.UntilAsync(async () => (await service.Entities.ReadFailuresAsync("bill")).Items.Count > 0);

        IPage page = await browser.OpenAsync($"{service.MonitoringUrl}/?token={ParcelService.Token}", width: 360);
        await page.ClickAsync("#tabs >> text=Entities");
        await Expect(page.Locator("#steps td")).ToHaveTextAsync(["Charge", "1", "Voided", "1"]);
        await Expect(page.Locator("#processes td a")).ToHaveTextAsync(["stuck"]);
        await Expect(page.Locator("#failures")).ToContainTextAsync("no <b>line</b>");
        Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 360);

        await page.ClickAsync("#steps >> text=Voided");
        await Expect(page.Locator("#processes td a")).ToHaveTextAsync(["void"]);
        await page.ClickAsync("#failures a");
        await Expect(page.Locator("#pending")).ToContainTextAsync("no <b>line</b>");
        await Expect(page.Locator("#events code")).ToContainTextAsync(["Charge", "TakeNumber"]);
        await page.ClickAsync("#tabs >> text=Cluster");
        await Expect(page.Locator("#nodes")).ToContainTextAsync("ActorPhysics.Hosts.Tests");
        Assert.Empty(browser.Problems);
    }
}
