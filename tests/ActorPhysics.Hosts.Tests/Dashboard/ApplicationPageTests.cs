using System.Net;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ApplicationPageTests(Browser browser) : IClassFixture<Browser>
{
    private const string Markup = "\"><img src=x onerror=alert(1)><b>&amp;#</b>";
    private const string Id = $"anna/{Markup}\n\u001b[31m\u202e";
    private const string ShownId = $@"anna/{Markup}\u000a\u001b[31m\u202e";
    private const string Secret = "secret</pre><img src=x>\n\u0007\u202e";
    private const string SecretInJson = @"secret</pre><img src=x>\n\u0007\u202e";

    [BrowserFact]
    public async Task The_page_opens_with_the_application_and_shows_an_entity_as_text_to_those_who_may_read_it()
    {
        await using var service = new ParcelService();
        service.App.MapActorPhysicsDashboard("/open").AllowAnonymous();
        service.App.MapActorPhysicsDashboard("/staff").AllowAnonymous().ShowEntitiesTo(ParcelService.Support);
        service.App.MapActorPhysicsDashboard("/typo").AllowAnonymous().ShowEntitiesTo("Suport");
        await service.App.StartAsync(CancellationToken.None);
        EntityRef parcel = service.Entities.Get<Parcel>(Id);
        foreach (object request in (object[])[new Label(Secret), new Weigh(long.MaxValue), new Ship("slow"), new Ship("closed")])
        {
            await parcel.AskAsync(request);
        }

        await service.Entities.Get<Parcel>("ben").AskAsync(new Weigh(5));

        IPage page = await browser.OpenAsync($"{service.MonitoringUrl}/?token={ParcelService.Token}", width: 360);
        await ShowsApplicationAsync(page, service);
        await ShowsEntityAsync(page);
        await WithholdsEntitiesAsync(service);
    }

    private static async Task FitsWithoutMarkupAsync(IPage page)
    {
        Assert.Equal(0, await page.Locator("main img, main b").CountAsync());
        Assert.InRange(await page.EvaluateAsync<int>("document.documentElement.scrollWidth"), 1, 360);
    }

    private static async Task<(HttpStatusCode Status, string Body)> GetAsync(string url, string? header = null)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        if (header is not null)
        {
            http.DefaultRequestHeaders.Add(header, "1");
        }

        using HttpResponseMessage response = await http.GetAsync(url);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    private static async Task ShowsApplicationAsync(IPage page, ParcelService service)
    {
        await Expect(page.Locator("#requests td[data-label=Request]")).ToHaveTextAsync(["Label", "Ship", "Weigh"]);
        await Expect(page.Locator("#rate-chart rect.ink-main").First).ToBeAttachedAsync();
        await HostCluster.UntilAsync(async () =>
        {
            // An entity counts as busy only for a minute.
            await service.Entities.Get<Parcel>(Id).AskAsync(new Weigh(long.MaxValue));
            return await page.Locator("#busiest a").AllTextContentsAsync() is [ShownId, ..];
        });
        await Expect(page.Locator("#destinations td[data-label=Destination]")).ToHaveTextAsync(["closed", "slow"]);
        await Expect(page.Locator("#dead-letters a")).ToHaveTextAsync(ShownId);
        await Expect(page.Locator("#event-consumers")).ToContainTextAsync("failing at event");
        await Expect(page.Locator("#event-consumers")).ToContainTextAsync("IOException: paper jam");
        await Expect(page.Locator("#application-totals")).ToContainTextAsync("UTC, on 20");
        await FitsWithoutMarkupAsync(page);

        string metrics = (await GetAsync($"{service.MonitoringUrl}/metrics")).Body;
        Assert.Matches("""actorphysics_entity_consumer_lag_seconds\{.*consumer="printer".*\} (0\.|[1-9])""", metrics);
        service.MendConsumer();
    }

    private async Task ShowsEntityAsync(IPage page)
    {
        await page.ClickAsync("#tabs >> text=Entities");
        await Expect(page.Locator("#found td a")).ToHaveTextAsync([ShownId, "ben"]);
        await page.FillAsync("#prefix", "anna/\"><");
        await Expect(page.Locator("#found td a")).ToHaveTextAsync([ShownId]);
        await page.ClickAsync("#found td a");

        await Expect(page.Locator("#entity-title")).ToContainTextAsync(ShownId);
        await Expect(page.Locator("#state pre")).ToContainTextAsync(SecretInJson, new() { IgnoreCase = true });
        await Expect(page.Locator("#state pre")).ToContainTextAsync("9223372036854775807");
        await Expect(page.Locator("#timers td[data-label=Timer]")).ToHaveTextAsync(@"secret</pre><img src=x>\u000a\u0007\u202e");
        await Expect(page.Locator("#pending td[data-label=To]")).ToHaveTextAsync("slow");
        await Expect(page.Locator("#own-dead-letters")).ToContainTextAsync("out of business");
        await Expect(page.Locator("#events td[data-label=Data]")).ToContainTextAsync(SecretInJson, new() { IgnoreCase = true });
        await FitsWithoutMarkupAsync(page);
        Assert.Empty(browser.Problems);
    }

    private async Task WithholdsEntitiesAsync(ParcelService service)
    {
        string entity = $"type=parcel&id={Uri.EscapeDataString(Id)}";
        IPage page = await browser.OpenAsync($"{service.Url}/open/", width: 1280);
        await Expect(page.Locator("#requests")).ToContainTextAsync("Weigh");
        await Expect(page.Locator("#busiest")).ToContainTextAsync("ShowEntitiesTo");
        await page.GotoAsync($"{service.Url}/open/#view=entity&{entity}");
        await Expect(page.Locator("#entity-note")).ToContainTextAsync("ShowEntitiesTo");
        Assert.DoesNotContain("secret", await page.ContentAsync());
        Assert.Empty(browser.Problems);

        (string Site, string? Header)[] outsiders =
        [
            ($"{service.Url}/open", ParcelService.Support),
            ($"{service.Url}/staff", null),
            ($"{service.Url}/typo", ParcelService.Support),
            (service.MonitoringUrl, null),
        ];
        foreach ((string site, string? header) in outsiders)
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await GetAsync($"{site}/entity.json?{entity}", header)).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await GetAsync($"{site}/search.json?type=parcel", header)).Status);
            Assert.DoesNotContain("anna", (await GetAsync($"{site}/application.json", header)).Body);
        }

        await HostCluster.UntilAsync(async () =>
            (await GetAsync($"{service.Url}/staff/entity.json?{entity}", ParcelService.Support)).Body.Contains("secret", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync($"{service.Url}/entity.json?{entity}")).Status);

        await page.ClickAsync(".brand");
        await Expect(page.Locator("#event-consumers td[data-label=State]")).ToContainTextAsync("running");
        await Expect(page.Locator("#event-consumers td.figure")).ToHaveTextAsync("0 s");
    }
}
