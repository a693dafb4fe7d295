using System.Diagnostics;
using System.Runtime.InteropServices;
using ActorPhysics.Testing;

namespace ActorPhysics.Cli.Tests;

/// <summary>What a run of the command said, and how it ended. Its lines end with a line feed on every system.</summary>
internal sealed record CliResult(int ExitCode, string Output, string Errors)
{
    public string Output { get; } = Output.Replace(Environment.NewLine, "\n", StringComparison.Ordinal);

    public string Errors { get; } = Errors.Replace(Environment.NewLine, "\n", StringComparison.Ordinal);

    public string FirstError => Errors.Split('\n')[0];

    public override string ToString() => $"exit code {ExitCode}\n{Output}{Errors}";
}

/// <summary>The built <c>actorphysics</c> program, which lies beside the tests; or another build of it that <c>ACTORPHYSICS_TEST_PROGRAM</c> names.</summary>
internal static class Cli
{
    public static TimeSpan Patience => Eventually.Patience;

    private static string? OtherBuild { get; } = Environment.GetEnvironmentVariable("ACTORPHYSICS_TEST_PROGRAM");

    private static string Program { get; } =
        OtherBuild ?? Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? "actorphysics.exe" : "actorphysics");

    /// <summary>Runs a command to its end, in this process if it can.</summary>
    public static Task<CliResult> RunAsync(params string[] arguments) => RunAsync(Patience, arguments);

    /// <summary>As the other, for a command that takes longer than most: one that compiles a mutant, say.</summary>
    public static Task<CliResult> RunAsync(TimeSpan patience, params string[] arguments) =>
        OtherBuild is null && InProcessCommand.CanRun(arguments)
            ? InProcessCommand.RunAsync(patience, arguments)
            : RunAsync(Program, patience, arguments);

    /// <summary>Runs a command in a process that has one more variable, given as <c>NAME=VALUE</c>.</summary>
    public static Task<CliResult> RunWithEnvAsync(string variable, params string[] arguments) => RunAsync(Program, Patience, arguments, variable);

    /// <summary>Runs a shell script in a folder, for tests of pipes and raw bytes. The script calls the program as <c>ap</c>.</summary>
    public static Task<CliResult> ShellAsync(string folder, string script) =>
        RunAsync("/bin/sh", Patience, ["-ec", $"cd \"$1\"; ap() {{ \"$0\" \"$@\"; }}; {script}", Program, folder]);

    /// <summary>Runs a command through a launcher: a program and its options, which the command line follows.</summary>
    public static Task<CliResult> RunThroughAsync(string[] launcher, params string[] arguments) => RunAsync(launcher[0], Patience, [.. launcher[1..], Program, .. arguments]);

    public static Process StartThrough(string[] launcher, string[] arguments) => Launch(launcher[0], [.. launcher[1..], Program, .. arguments]);

    public static async Task<CliResult> RunAsync(string program, TimeSpan patience, string[] arguments, string? variable = null)
    {
        using Process process = Launch(program, arguments, variable);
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
