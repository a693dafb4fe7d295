using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace ActorPhysics.Hosts.Tests.Dashboard;

[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute() => Skip = Browser.Program is null ? "chromium is not on the PATH (Debian: chromium)" : null;
}

/// <summary>A headless Chromium that the tests of a class share. It resolves no host name.</summary>
public sealed class Browser : IAsyncLifetime
{
    private const float TimeoutMs = 120_000;

    private IPlaywright? _playwright;
    private IBrowser? _browser;

    public static string? Program { get; } =
        Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator).Select(folder => Path.Combine(folder, "chromium")).FirstOrDefault(File.Exists);

    /// <summary>Script errors, violations of the security policy, and requests outside the page's own path.</summary>
    public ConcurrentQueue<string> Problems { get; } = new();

    public async Task InitializeAsync()
    {
        if (Program is null)
        {
            return;
        }

        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new()
        {
            ExecutablePath = Program,
            Args =
            [
                "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
                "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
            ],
        });
    }

    /// <summary>Closes the previous page.</summary>
    /// <param name="certificate">The viewer's own. With one, the server's certificate is not checked.</param>
    public async Task<IPage> OpenAsync(string url, int width, ClientCertificate? certificate = null)
    {
        await Task.WhenAll(_browser!.Contexts.ToArray().Select(context => context.CloseAsync()));
        Problems.Clear();
        IPage page = await _browser.NewPageAsync(new()
        {
            ViewportSize = new() { Width = width, Height = 800 },
            ClientCertificates = certificate is null ? null : [certificate],
            IgnoreHTTPSErrors = certificate is not null,
        });
        page.SetDefaultTimeout(TimeoutMs);
        page.PageError += (_, error) => Problems.Enqueue(error);
        page.Console += (_, message) => NoteIf(message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal), message.Text);
        string path = url.Split('?', '#')[0];
        page.Request += (_, request) => NoteIf(!request.Url.StartsWith(path, StringComparison.Ordinal), request.Url);
        await page.GotoAsync(url);
        return page;
    }

    public async Task DisposeAsync()
    {
        await (_browser?.CloseAsync() ?? Task.CompletedTask);
        _playwright?.Dispose();
    }

    private void NoteIf(bool isProblem, string text)
    {
        if (isProblem)
        {
            Problems.Enqueue(text);
        }
    }
}
