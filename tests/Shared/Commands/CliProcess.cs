using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace ActorPhysics.Cli.Tests;

/// <summary>A running process of the command, whose lines can be waited for.</summary>
internal sealed class CliProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly string _log;
    private readonly StringBuilder _text = new();
    private readonly Lock _gate = new();
    private readonly List<(string Part, TaskCompletionSource<string> Seen)> _waiting = [];

    private CliProcess(Process process)
    {
        _process = process;
        _log = ProcessLogsAttribute.FileOf($"process-{process.Id}");
        process.OutputDataReceived += (_, line) => Take(line.Data);
        process.ErrorDataReceived += (_, line) => Take(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    /// <summary>Null while it runs.</summary>
    public int? ExitCode => _process.HasExited ? _process.ExitCode : null;

    /// <summary>Everything it said so far.</summary>
    public string Text
    {
        get
        {
            lock (_gate)
            {
                return _text.ToString();
            }
        }
    }

    public static CliProcess Start(params string[] arguments) => new(Cli.Start(arguments));

    public static CliProcess StartOther(string program, params string[] arguments) => new(Cli.Launch(program, arguments));

    public static CliProcess StartThrough(string[] launcher, params string[] arguments) => new(Cli.StartThrough(launcher, arguments));

    public static CliProcess StartWithEnv(string setting, params string[] arguments) => new(Cli.StartWithEnv(setting, arguments));

    public static CliProcess StartWithOpenFiles(int limit, params string[] arguments) => new(Cli.StartWithOpenFiles(limit, arguments));

    /// <summary>Waits for a line that holds <paramref name="part"/>; a process that ends without one has failed.</summary>
    public async Task<string> SaysAsync(string part)
    {
        var seen = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_text.ToString().Split('\n').FirstOrDefault(line => line.Contains(part, StringComparison.Ordinal)) is { } line)
            {
                return line;
            }

            _waiting.Add((part, seen));
        }

        Task ended = _process.WaitForExitAsync();
        await Task.WhenAny(seen.Task, ended).WaitAsync(Cli.Patience);
        return seen.Task.IsCompleted ? await seen.Task : throw new InvalidOperationException($"process {Id} ended without saying '{part}':\n{Text}");
    }

    /// <summary>As <c>kill -9</c> does; returns when it is gone.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync().WaitAsync(Cli.Patience);
    }

    /// <summary>Ends its input, which nodes that were told so take as the wish to stop.</summary>
    public async Task<int> EndInputAsync()
    {
        _process.StandardInput.Close();
        await _process.WaitForExitAsync().WaitAsync(Cli.Patience);
        return _process.ExitCode;
    }

    /// <summary>Asks it to end as a service manager does.</summary>
    public Task<int> TerminateAsync() => EndAsync(signal: 15);

    /// <summary>Ends it and its children on any system, gracefully where there are signals.</summary>
    public Task StopAsync()
    {
        if (!OperatingSystem.IsWindows())
        {
            return TerminateAsync();
        }

        _process.Kill(entireProcessTree: true);
        return _process.WaitForExitAsync();
    }

    /// <summary>Sends SIGHUP, as a terminal does when it closes.</summary>
    public Task<int> HangUpAsync() => EndAsync(signal: 1);

    private async Task<int> EndAsync(int signal)
    {
        Assert.Equal(0, SendSignal(Id, signal));
        await _process.WaitForExitAsync().WaitAsync(Cli.Patience);
        return _process.ExitCode;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            await KillAsync();
        }

        await File.WriteAllTextAsync(_log, $"{_process.StartInfo.FileName} {string.Join(' ', _process.StartInfo.ArgumentList)}\n{Text}");
        _process.Dispose();
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    internal static extern int SendSignal(int process, int signal);

    private void Take(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (_gate)
        {
            _text.Append(line).Append('\n');
            foreach ((string part, TaskCompletionSource<string> seen) in _waiting)
            {
                if (line.Contains(part, StringComparison.Ordinal))
                {
                    seen.TrySetResult(line);
                }
            }
        }
    }
}
