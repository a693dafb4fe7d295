using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class FailurePageTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public async Task The_first_screen_and_the_metrics_name_what_a_destination_a_handler_and_a_caller_have_met()
    {
        await using var service = new ParcelService(physics => physics.ConfigureEffects((effects, _) => effects.Add(
            "ferry",
            (delivery, _) => delivery.Attempt <= 2
                ? throw new HttpRequestException("500 for anna")
                : Task.FromResult(DeliveryResult.Delivered))));
        await service.App.StartAsync(CancellationToken.None);
        EntityRef parcel = service.Entities.Get<Parcel>("anna");
        await parcel.AskAsync(new Ship("ferry"));
        IPage page = await browser.OpenAsync($"{service.MonitoringUrl}/?token={ParcelService.Token}", width: 1280);

        // The call gets through in the end, so no queue has a trace of its failures.
        ILocator ferry = page.Locator("#recent-failures tr", new() { HasText = "ferry" });
        await Expect(ferry).ToContainTextAsync("2 of 3 attempts failed");
        await Expect(ferry).ToContainTextAsync(nameof(HttpRequestException));
        await Expect(ferry).ToBeInViewportAsync();
        await Expect(page.Locator("#destinations")).ToHaveTextAsync("Nothing is owed.");
        await Expect(page.Locator("#application-totals")).ToContainTextAsync("2 attempts");
        await Expect(page.Locator("#summary")).ToContainTextAsync("failures in 5 min");
        await Expect(page.Locator("#summary")).Not.ToContainTextAsync("healthy");
        await Expect(page.Locator("#recent-failures")).Not.ToContainTextAsync("anna");

        await Assert.ThrowsAsync<EntityException>(() => parcel.AskAsync(new Weigh(-1)));
        await parcel.AskAsync(new Ship("closed"));
        await Expect(page.Locator("#recent-failures")).ToContainTextAsync("1 of 1 call failed");
        await Expect(page.Locator("#recent-failures")).ToContainTextAsync("1 dead letter");

        EntityRef hurried = service.Entities.WithTimeout(TimeSpan.FromMilliseconds(1)).Get<Parcel>("anna");
        ILocator callers = page.Locator("#recent-failures tr", new() { HasText = "Callers" });
        await HostCluster.UntilAsync(async () =>
        {
            // A call may be that quick, so it is repeated until one is not.
            Exception? failure = await Record.ExceptionAsync(() => hurried.AskAsync(new Label("urgent")));
            Assert.True(failure is null or RequestException, $"{failure}");
            return await callers.IsVisibleAsync();
        });
        Assert.Matches("TimedOut|OutcomeUnknown", await callers.InnerTextAsync());
        Assert.Empty(browser.Problems);

        string metrics = await (await page.APIRequest.GetAsync($"{service.MonitoringUrl}/metrics")).TextAsync();
        Assert.Matches("""delivery_attempts_total\{.*destination="ferry",outcome="failed"\} 2""", metrics);
        Assert.Matches("""delivery_attempts_total\{.*destination="ferry",outcome="refused"\} 0""", metrics);
        Assert.Matches("""client_failures_total\{.*reason="(TimedOut|OutcomeUnknown)"\} [1-9]""", metrics);
    }
}
