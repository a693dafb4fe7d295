using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;

namespace ActorPhysics.Cli.Tests;

/// <summary>What a run of the command said, and how it ended.</summary>
internal sealed record CliResult(int ExitCode, string Output, string Errors)
{
    public string FirstError => Errors.Split('\n')[0];

    public override string ToString() => $"exit code {ExitCode}\n{Output}{Errors}";
}

/// <summary>The built <c>actorphysics</c> program, which lies beside the tests; or another build of it that <c>ACTORPHYSICS_TEST_PROGRAM</c> names.</summary>
internal static class Cli
{
    public static TimeSpan Patience => TimeSpan.FromMinutes(2);

    private static string Program { get; } = Environment.GetEnvironmentVariable("ACTORPHYSICS_TEST_PROGRAM")
        ?? Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "actorphysics.exe" : "actorphysics");

    /// <summary>Runs a command to its end.</summary>
    public static Task<CliResult> RunAsync(params string[] arguments) => RunAsync(Patience, arguments);

    /// <summary>As the other, for a command that takes longer than most: one that compiles a mutant, say.</summary>
    public static Task<CliResult> RunAsync(TimeSpan patience, params string[] arguments) => RunAsync(Program, patience, arguments);

    /// <summary>Runs a shell script in a folder, for tests of pipes and raw bytes. The script calls the program as <c>ap</c>.</summary>
    public static Task<CliResult> ShellAsync(string folder, string script) =>
        RunAsync("/bin/sh", Patience, ["-ec", $"cd \"$1\"; ap() {{ \"$0\" \"$@\"; }}; {script}", Program, folder]);

    /// <summary>Runs a command through a launcher: a program and its options, which the command line follows.</summary>
    public static Task<CliResult> RunThroughAsync(string[] launcher, params string[] arguments) => RunAsync(launcher[0], Patience, [.. launcher[1..], Program, .. arguments]);

    public static Process StartThrough(string[] launcher, string[] arguments) => Launch(launcher[0], [.. launcher[1..], Program, .. arguments]);

    public static async Task<CliResult> RunAsync(string program, TimeSpan patience, string[] arguments)
    {
        using Process process = Launch(program, arguments);
        process.StandardInput.Close();
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> errors = process.StandardError.ReadToEndAsync();
        using var deadline = new CancellationTokenSource(patience);
        try
        {
            await process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"'{string.Join(' ', arguments)}' did not end within {patience}");
        }

        return new CliResult(process.ExitCode, await output, await errors);
    }

    public static Process Start(params string[] arguments) => Launch(Program, arguments);

    /// <summary>Starts the program with one variable, as <c>NAME=VALUE</c>, or through <c>env</c> with one of its options.</summary>
    public static Process StartWithEnv(string setting, string[] arguments) =>
        setting.StartsWith('-') ? Launch("env", [setting, Program, .. arguments]) : Launch(Program, arguments, setting);

    public static Process StartWithOpenFiles(int limit, string[] arguments) => Launch("/bin/sh", ["-ec", $"ulimit -n {limit}; exec \"$0\" \"$@\"", Program, .. arguments]);

    public static Process Launch(string program, string[] arguments, string? variable = null)
    {
        var start = new ProcessStartInfo(program)
        {
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // The tests' own runtime, wherever it is installed.
        start.Environment["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        if (variable?.Split('=', 2) is [var name, var value])
        {
            start.Environment[name] = value;
        }

        foreach (string argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        return Process.Start(start) ?? throw new InvalidOperationException($"{program} could not be started");
    }
}

/// <summary>A running process of the command, whose lines can be waited for.</summary>
internal sealed class CliProcess : IAsyncDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _text = new();
    private readonly Lock _gate = new();
    private readonly List<(string Part, TaskCompletionSource<string> Seen)> _waiting = [];

    private CliProcess(Process process)
    {
        _process = process;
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
