using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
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

    [BrowserFact]
    public async Task On_a_phone_a_process_shows_its_step_and_leads_to_all_its_children_with_theirs()
    {
        await using var service =
            new ParcelService(physics => physics.AddEntity<Cellar>("cellar").AddEntity<Cask>("cask"));
        await service.App.StartAsync(CancellationToken.None);
        await service.Entities.Get<Cellar>("north").AskAsync(new Stock(Casks: 52));
        await HostCluster.UntilAsync(async () => await service.Entities.States<CaskState>()
            .Where(cask => cask.Step == "Start").CountAsync() == 52);
        IPage page = await browser.OpenAsync(
            $"{service.MonitoringUrl}/?token={ParcelService.Token}#view=entity&type=cellar&id=north", width: 360);
        ILocator children = page.Locator("#children td a");

        await Expect(page.Locator("#state dd").First).ToHaveTextAsync("Ripen");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Children" })).ToBeVisibleAsync();
        await page.ClickAsync("#children >> text=All children");
        await Expect(page.Locator("#children >> text=Next")).ToBeVisibleAsync();
        IReadOnlyList<string> firstPage = await children.AllTextContentsAsync();
        await page.ClickAsync("#children >> text=Next");
        await Expect(page.Locator("#children td[data-label=Step]")).ToHaveTextAsync(["Start", "Start"]);
        Assert.Equal(
            await service.Entities.ReadChildrenAsync("cellar", "north").Select(child => child.Id).ToArrayAsync(),
            firstPage.Concat(await children.AllTextContentsAsync()));
        Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 360);

        await children.Last.ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "Parent" })).ToBeVisibleAsync();
        await Expect(page.Locator("#parent a")).ToHaveTextAsync("north");
        Assert.Empty(browser.Problems);
    }

    internal sealed record Stock(int Casks);

    internal sealed record Fill(int Number) : IRequest<int>;

    internal sealed class CellarState : ProcessState;

    internal sealed class CaskState : ProcessState;

    internal sealed class Cellar : Process<CellarState>
    {
        private DurableList<Fill> Casks => ListOf<Fill>("casks");

        public void Handle(Stock stock)
        {
            for (int number = 0; number < stock.Casks; number++)
            {
                Casks.Add(new Fill(number));
            }

            MoveTo(Ripen);
        }

        private Step Ripen() => RunAll<Cask>(Casks, then: Done, atOnce: 64);

        private Step Done(Answers<Fill, int> _) => End();
    }

    internal sealed class Cask : Process<CaskState>
    {
        private Step Start(Fill _) => After(TimeSpan.FromDays(1), then: Done);

        private Step Done() => EndWith(1);
    }
}
