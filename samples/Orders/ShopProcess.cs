using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace ActorPhysics.Samples.Orders;

/// <summary>A <see cref="Shop"/> in a child process, and what it has reported.</summary>
internal sealed class ShopProcess : IDisposable
{
    private readonly Process _process;
    private readonly StreamWriter _log;

    public ShopProcess(int node, ShopSettings settings)
    {
        string program = Environment.ProcessPath!;
        string[] assembly = Path.GetFileNameWithoutExtension(program) == "dotnet" ? [typeof(Shop).Assembly.Location] : [];
        _log = new StreamWriter(Path.Combine(settings.Folder, $"node-{node}.log")) { AutoFlush = true };
        _process = Process.Start(new ProcessStartInfo(program, [.. assembly, "node", $"{node}", JsonSerializer.Serialize(settings)])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        _process.OutputDataReceived += (_, output) => Read(output.Data);
        _process.BeginOutputReadLine();
    }

    public ConcurrentQueue<AddItem> Acknowledged { get; } = [];

    public int FencedWrites { get; private set; }

    public bool HasSplit { get; private set; }

    public bool HasExited => _process.HasExited;

    public void Split() => _process.StandardInput.WriteLine("split");

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
        _log.Dispose();
    }

    private void Read(string? line)
    {
        switch (line?.Split(' '))
        {
            case ["acknowledged", var order, var item]:
                Acknowledged.Enqueue(new AddItem(order, item));
                break;
            case ["fenced"]:
                FencedWrites++;
                break;
            case ["split"]:
                HasSplit = true;
                break;
            default:
                _log.WriteLine(line);
                break;
        }
    }
}
