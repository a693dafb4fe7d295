using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace ActorPhysics.Durability.Tests;

/// <summary>Runs a <see cref="Worker"/> with faults.c preloaded, and remembers which writes it acknowledged.</summary>
internal sealed class FaultyProcess : IAsyncDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("actorphysics-faults-");
    private readonly HashSet<int> _acknowledged = [];
    private readonly string _kind;
    private readonly Process _process;
    private int _writes;

    /// <param name="kind">As for <see cref="Store.OpenAsync"/>.</param>
    public FaultyProcess(string kind)
    {
        _kind = kind;
        string dotnet = Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory());
        _process = Process.Start(new ProcessStartInfo(dotnet, [typeof(Worker).Assembly.Location])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,

            // LD_PRELOAD cannot name a path that contains a space.
            WorkingDirectory = Path.GetDirectoryName(FaultLibrary.Location),
            Environment = { ["LD_PRELOAD"] = $"./{Path.GetFileName(FaultLibrary.Location)}", ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = "1" },
        })!;
    }

    public string Folder => Path.Combine(_root.FullName, "new", "parent", "data");

    public Task<string> OpenAsync() => AskAsync("open", _kind, Folder);

    public async Task OpenAndWriteAsync()
    {
        Assert.Equal(Worker.Ok, await OpenAsync());
        await WriteAsync();
    }

    /// <param name="glob">Matches the end of a path in this process's temporary folder.</param>
    public async Task InjectAsync(Fault fault, string glob = "", int times = int.MaxValue) =>
        Assert.Equal(Worker.Ok, await AskAsync("inject", fault, $"*/{_root.Name}*{glob}", times));

    public Task<int> HitsAsync() => AskNumberAsync("hits");

    public async Task WriteAsync(int bytes = 100) => Assert.Equal(Worker.Ok, await SendWriteAsync(bytes, Store.Patience));

    /// <summary>Whether a write is acknowledged soon. On a busy machine a sound write may return false too.</summary>
    public async Task<bool> TryWriteAsync(int bytes = 100) => await SendWriteAsync(bytes, TimeSpan.FromMilliseconds(300)) == Worker.Ok;

    public Task RepeatUntilHitAsync(Func<Task> action) => RepeatAsync(action, async () => await HitsAsync() > 0);

    public static async Task RepeatAsync(Func<Task> action, Func<Task<bool>> until)
    {
        using var deadline = new CancellationTokenSource(Store.Patience);
        do
        {
            Assert.False(deadline.IsCancellationRequested, "the condition never held");
            await action();
        }
        while (!await until());
    }

    /// <summary>Kills the process and opens its data on a sound disk.</summary>
    public async Task AssertRecoversAsync()
    {
        await KillAsync();
        await using Store store = await Store.OpenAsync(_kind, Folder);
        await store.WriteAsync(new Item(0, ""), Store.Patience);
        _acknowledged.Add(0);
        int[] stored = await store.ReadAsync();
        Assert.Superset(_acknowledged, stored.ToHashSet());
        Assert.Distinct(stored);
    }

    public async Task<string> AskAsync(params object[] command)
    {
        await _process.StandardInput.WriteLineAsync(string.Join('\t', command));
        return await _process.StandardOutput.ReadLineAsync().WaitAsync(2 * Store.Patience) ?? throw new InvalidOperationException("the worker crashed");
    }

    public async Task<int> AskNumberAsync(params object[] command) => int.Parse(await AskAsync(command), CultureInfo.InvariantCulture);

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _process.Dispose();
        _root.Delete(recursive: true);
    }

    private async Task<string> SendWriteAsync(int bytes, TimeSpan timeout)
    {
        string answer = await AskAsync("write", ++_writes, bytes, (int)timeout.TotalMilliseconds);
        if (answer == Worker.Ok)
        {
            _acknowledged.Add(_writes);
        }

        return answer;
    }

    private Task KillAsync()
    {
        _process.Kill();
        return _process.WaitForExitAsync();
    }
}
