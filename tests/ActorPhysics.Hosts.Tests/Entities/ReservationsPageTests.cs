using System.Diagnostics;
using System.Net.Http.Json;
using ActorPhysics.Hosts.Tests.Dashboard;
using ActorPhysics.Testing;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class ReservationsPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-reservations-");
    private readonly string _url = $"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}/";
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private Process? _node;

    [BrowserFact]
    public async Task The_page_follows_the_seats_through_a_restart_and_the_dashboard_counts_them()
    {
        Start();
        await PostAsync("shows/hamlet", new { seats = 3, cents = 100, holdSeconds = 3600 });
        IPage page = await browser.OpenAsync(_url, width: 800);
        ILocator seats = page.Locator("#seats button");
        await Expect(seats).ToHaveClassAsync(["free", "free", "free"]);

        await seats.First.ClickAsync();
        await Expect(seats).ToHaveClassAsync(["held", "free", "free"]);
        await seats.First.ClickAsync();
        await Expect(page.Locator("#status")).ToHaveTextAsync("Not enough money.");

        Kill();
        Start();
        await PostAsync("wallets/guest", new { cents = 100 });
        await PostAsync("purchases/hamlet/1", new { customer = "guest" });
        await PostAsync("holds/hamlet/3", new { customer = "other" });
        await Expect(seats).ToHaveClassAsync(["sold", "free", "held"]);
        Assert.Empty(browser.Problems);

        page = await browser.OpenAsync(_url + "actorphysics/", width: 1280);
        await page.ClickAsync("#tabs >> text=Entities");
        await Expect(page.Locator("#entities tbody tr").First.Locator("td")).ToHaveTextAsync(["seat", "3", "1", "0"]);
    }

    public void Dispose()
    {
        Kill();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    private void Start()
    {
        string[] arguments = [Path.Combine(AppContext.BaseDirectory, "Reservations.dll"), $"--urls={_url}", $"--Cards={_url}"];
        _node = Process.Start(new ProcessStartInfo("dotnet", arguments) { WorkingDirectory = _folder.FullName, RedirectStandardInput = true, RedirectStandardOutput = true })!;
        _node.BeginOutputReadLine();
    }

    private void Kill()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
    }

    private Task PostAsync(string path, object body) => HostCluster.UntilAsync(async () => await Record.ExceptionAsync(async () =>
        (await _http.SendAsync(new HttpRequestMessage(HttpMethod.Post, _url + path) { Content = JsonContent.Create(body), Headers = { { "Idempotency-Key", path } } })).EnsureSuccessStatusCode()) is null);
}
