using System.Text;

namespace ActorPhysics.Cli.Tests;

/// <summary>Runs a command of <c>actorphysics</c> in the test's process, which saves the start of a runtime. Several can run at once.</summary>
internal static class InProcessCommand
{
    // These handle signals, measure or limit their process, start copies of it, or use its file descriptors.
    private static readonly string[] NeedTheirProcess = ["node", "cluster", "bench", "simulate", "explore", "check", "consume"];

    // These read standard input, or print the program's name or version.
    private static readonly string[] FlagsThatNeedAProcess = ["--stdin", "-", "--help", "--version"];

    private static readonly AsyncLocal<CapturedStream?> Output = new();
    private static readonly AsyncLocal<CapturedStream?> Errors = new();

    static InProcessCommand()
    {
        Console.SetOut(new FlowWriter(Output, Console.Out));
        Console.SetError(new FlowWriter(Errors, Console.Error));
    }

    /// <summary>False also where the tests write to a terminal, since tables would then be drawn for it.</summary>
    public static bool CanRun(string[] arguments) => Console.IsOutputRedirected
        && arguments is [var name, ..] && char.IsAsciiLetter(name.FirstOrDefault()) && !NeedTheirProcess.Contains(name)
        && !arguments.Intersect(FlagsThatNeedAProcess, StringComparer.Ordinal).Any();

    public static async Task<CliResult> RunAsync(TimeSpan patience, string[] arguments)
    {
        using var output = new CapturedStream();
        using var errors = new CapturedStream();
        Output.Value = output;
        Errors.Value = errors;
        StandardOutput.RedirectTo(output);
        using var abandoned = new CancellationTokenSource();
        CancellationToken cancellation = abandoned.Token;
        Task<int> command = Task.Run(() => CommandTree.RunAsync(arguments, handlesSignals: false, cancellation), CancellationToken.None);
        try
        {
            return new CliResult(await command.WaitAsync(patience, CancellationToken.None), output.Text, errors.Text);
        }
        catch (TimeoutException)
        {
            await abandoned.CancelAsync();
            throw new TimeoutException($"'{string.Join(' ', arguments)}' did not end within {patience}:\n{output.Text}{errors.Text}");
        }
    }

    /// <summary>Collects bytes from any thread, also after a command has disposed it.</summary>
    private sealed class CapturedStream : MemoryStream
    {
        private readonly Lock _gate = new();

        public string Text
        {
            get
            {
                lock (_gate)
                {
                    return Encoding.UTF8.GetString(ToArray());
                }
            }
        }

        // A class that derives from MemoryStream gets the writes of spans here too.
        public override void Write(byte[] buffer, int offset, int count)
        {
            lock (_gate)
            {
                base.Write(buffer, offset, count);
            }
        }

        protected override void Dispose(bool disposing)
        {
        }
    }

    /// <summary>Writes to the stream of the command in this async flow, and outside of commands to the console.</summary>
    private sealed class FlowWriter(AsyncLocal<CapturedStream?> current, TextWriter console) : TextWriter
    {
        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value) => Write(value.ToString());

        public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

        public override void Write(string? value)
        {
            if (current.Value is { } captured)
            {
                captured.Write(Encoding.GetBytes(value ?? ""));
            }
            else
            {
                console.Write(value);
            }
        }
    }
}
