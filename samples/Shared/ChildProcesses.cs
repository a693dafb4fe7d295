using System.Diagnostics;

namespace ActorPhysics.Samples;

/// <summary>Child processes that work in one folder, and log to <c>NAME.log</c> there. Their standard input ends with this process.</summary>
internal sealed class ChildProcesses(string folder) : IDisposable
{
    private readonly Dictionary<string, Process> _processes = [];
    private readonly Lock _logs = new();

    /// <summary>Variables that each child gets in addition to those of this process.</summary>
    public Dictionary<string, string> Environment { get; } = [];

    /// <param name="program">The name of a program beside this one.</param>
    public void Start(string name, string program, IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, $"{program}.dll"), .. arguments])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        foreach ((string variable, string value) in Environment)
        {
            start.Environment[variable] = value;
        }

        Process process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => Log(name, line.Data);
        process.BeginOutputReadLine();
        _processes.Add(name, process);
    }

    /// <summary>Ends the process as <c>kill -9</c> does.</summary>
    public void Kill(string name)
    {
        using Process process = _processes[name];
        _processes.Remove(name);
        process.Kill();
        process.WaitForExit();
    }

    /// <summary>Sends SIGTERM, which Windows lacks, and returns the exit code.</summary>
    public async Task<int> StopAsync(string name, CancellationToken cancellation)
    {
        Process process = _processes[name];
        using Process signal = Process.Start("sh", ["-c", $"kill -TERM {process.Id}"]);
        await process.WaitForExitAsync(cancellation);
        _processes.Remove(name);
        using (process)
        {
            return process.ExitCode;
        }
    }

    public void Dispose() => Array.ForEach([.. _processes.Keys], Kill);

    private void Log(string name, string? line)
    {
        lock (_logs)
        {
            File.AppendAllText(Path.Combine(folder, $"{name}.log"), line + "\n");
        }
    }
}
