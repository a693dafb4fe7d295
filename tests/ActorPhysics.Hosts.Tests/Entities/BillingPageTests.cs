using System.Diagnostics;
using ActorPhysics.Hosts.Tests.Dashboard;
using ActorPhysics.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class BillingPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-billing-");
    private readonly string _url = $"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}/";
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly string _month = Samples.Billing.Months.Of(DateTimeOffset.UtcNow.AddMonths(2));
    private Process? _node;

    [BrowserFact]
    public async Task The_page_follows_the_invoices_through_a_restart_and_the_dashboard_counts_them()
    {
        await using WebApplication provider = await StartDecliningProviderAsync();
        Start(provider.Urls.Single());
        await BillAsync("ida");
        await BillAsync("kim");
        IPage page = await browser.OpenAsync(_url, width: 800);
        ILocator steps = page.Locator("#invoices td:nth-child(5)");
        await Expect(steps).ToHaveTextAsync(["PastDue", "PastDue"]);

        ILocator voidFirst = page.Locator("#invoices button").First;
        await voidFirst.ClickAsync();
        await Expect(steps).ToHaveTextAsync(["Voided", "PastDue"]);
        await voidFirst.ClickAsync();
        await Expect(page.Locator("#status")).ToHaveTextAsync("Only an open invoice can be voided.");

        // A proxy answers the first reconnection, after which a browser does not try again by itself.
        await page.RouteAsync(
            "**/invoice-changes", route => route.FulfillAsync(new() { Status = 502 }), new() { Times = 1 });
        Kill();
        Start(provider.Urls.Single());
        await PostAsync($"invoices/kim.{_month}/transfer", new { });
        await BillAsync("jan");
        await Expect(steps).ToHaveTextAsync(["Voided", "PastDue", "Paid"]);
        Assert.Empty(browser.Problems);

        page = await browser.OpenAsync(_url + "actorphysics/", width: 1280);
        await page.ClickAsync("#tabs >> text=Entities");
        ILocator invoices = page.Locator("#entities tbody tr", new() { Has = page.GetByText("invoice", new() { Exact = true }) }).First;
        await Expect(invoices.Locator("td")).ToHaveTextAsync(["invoice", "3", "1", "0"]);
    }

    public void Dispose()
    {
        Kill();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    private static async Task<WebApplication> StartDecliningProviderAsync()
    {
        WebApplication provider = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]).Build();
        provider.MapPost("/charges", () => Results.StatusCode(StatusCodes.Status402PaymentRequired));
        await provider.StartAsync(CancellationToken.None);
        return provider;
    }

    private async Task BillAsync(string name)
    {
        await PostAsync($"customers/{name}", new { name, email = $"{name}@example.com", country = "NL", plan = "basic", card = "expired" });
        await PostAsync($"invoice-runs/{name}", new { message = new { month = _month } });
    }

    private void Start(string provider)
    {
        string[] arguments =
        [
            Path.Combine(AppContext.BaseDirectory, "Billing.Service.dll"), "--environment=Development",
            $"--urls={_url}", $"--Billing:Provider={provider}",
        ];
        _node = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
            Environment = { ["no_proxy"] = "127.0.0.1", ["DOTNET_hostBuilder__reloadConfigOnChange"] = "false" },
        })!;
        _node.BeginOutputReadLine();
    }

    private void Kill()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
    }

    private Task PostAsync(string path, object body) =>
        HostCluster.UntilAsync(async () => await Record.ExceptionAsync(() => PostOnceAsync(path, body)) is null);

    private async Task PostOnceAsync(string path, object body)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, _url + path) { Content = JsonContent.Create(body) };
        request.Headers.Add("Idempotency-Key", path);
        using HttpResponseMessage response = await _http.SendAsync(request);
        response.EnsureSuccessStatusCode();
    }
}
