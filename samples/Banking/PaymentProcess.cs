using System.Diagnostics;
using System.Globalization;

namespace ActorPhysics.Samples.Banking;

/// <summary>The payment service's process, which is killed now and then and started again on the same database and port.</summary>
internal sealed class PaymentProcess(int port, string database) : IAsyncDisposable
{
    private static readonly TimeSpan LifeTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DownTime = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly HttpClient _client = new() { Timeout = TimeSpan.FromSeconds(1) };
    private Process? _process;

    public Uri Address { get; } = new($"http://127.0.0.1:{port}/payouts");

    /// <summary>Its database, to be read when it is dead.</summary>
    public string Database { get; } = database;

    public int Kills { get; private set; }

    /// <summary>What all processes together told before they were killed.</summary>
    public PaymentCounts Counts { get; private set; } = new(0, 0);

    public async Task StartAsync()
    {
        Process process = OwnProcess.Start("payment-service", "--port", port.ToString(CultureInfo.InvariantCulture), "--database", Database);
        _process = process;
        await BankHostExtensions.WaitAsync(
            async () => process.HasExited ? throw new InvalidOperationException("the payment service ended") : await CountsAsync() is not null,
            "the payment service does not answer",
            Patience);
    }

    /// <summary>Kills it again and again, in the middle of whatever it does.</summary>
    public async Task CrashAsync(CancellationToken closing)
    {
        while (!closing.IsCancellationRequested)
        {
            await Task.Delay(LifeTime, closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!closing.IsCancellationRequested)
            {
                await KillAsync();
                Kills++;
                await Task.Delay(DownTime, CancellationToken.None);
                await StartAsync();
            }
        }
    }

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public async Task KillAsync()
    {
        if (_process is not { HasExited: false } process)
        {
            return;
        }

        if (await CountsAsync() is { } last)
        {
            Counts = new PaymentCounts(Counts.Repeated + last.Repeated, Counts.Refused + last.Refused);
        }

        await process.CrashAsync();
        _process = null;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _client.Dispose();
    }

    private async Task<PaymentCounts?> CountsAsync()
    {
        try
        {
            return await _client.GetFromJsonAsync<PaymentCounts>(new Uri(Address, "/counts"));
        }
        catch (Exception silence) when (silence is HttpRequestException or OperationCanceledException)
        {
            return null;
        }
    }
}
