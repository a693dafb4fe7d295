using System.Globalization;
using System.Runtime.InteropServices;
using ActorPhysics.Nodes.Loops;

namespace ActorPhysics.Durability.Tests;

/// <summary>The child process. It reads tab-separated commands, and answers each with one line.</summary>
internal static class Worker
{
    public const string Ok = "ok";

    private static Store? _store;

    public static async Task Main()
    {
        TextWriter answers = Console.Out;
        Console.SetOut(TextWriter.Null);
        while (await Console.In.ReadLineAsync() is { } line)
        {
            string answer = "";
            Exception? fault = await Record.ExceptionAsync(async () => answer = await RunAsync(line.Split('\t')));
            await answers.WriteLineAsync(fault is null ? answer : $"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}");
        }

        Environment.Exit(0);
    }

    private static async Task<string> RunAsync(string[] command)
    {
        switch (command)
        {
            case ["open", string kind, string folder]:
                _store = await Store.OpenAsync(kind, folder);
                return Ok;
            case ["write", string number, string bytes, string timeoutMs]:
                await _store!.WriteAsync(new Item(Parse(number), new string('x', Parse(bytes))), TimeSpan.FromMilliseconds(Parse(timeoutMs)));
                return Ok;
            case ["inject", string fault, string glob, string times]:
                Inject(Enum.Parse<Fault>(fault), glob, Parse(times));
                return Ok;
            case ["failure"]:
                return _store!.Completion?.Exception?.Message ?? "";
            case ["hits"]:
                return Hits().ToString(CultureInfo.InvariantCulture);
            case ["suspend", string seconds]:
                Suspend(Parse(seconds));
                return Ok;
            case ["clock"]:
                return (MonotonicClock.Read().Microseconds / 1_000_000).ToString(CultureInfo.InvariantCulture);
            default:
                throw new ArgumentException($"unknown command {command[0]}", nameof(command));
        }
    }

    private static int Parse(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    [DllImport("faults", EntryPoint = "faults_inject")]
    private static extern void Inject(Fault fault, [MarshalAs(UnmanagedType.LPUTF8Str)] string glob, int times);

    [DllImport("faults", EntryPoint = "faults_hits")]
    private static extern int Hits();

    [DllImport("faults", EntryPoint = "faults_suspend")]
    private static extern void Suspend(int seconds);
}
