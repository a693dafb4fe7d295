using System.CommandLine;
using ActorPhysics.Cli.Commands;
using ActorPhysics.Client;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Tests;

public sealed class SessionFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task Concurrent_commands_lose_no_token_update()
    {
        const int Writers = 4;
        using var start = new Barrier(Writers);
        await Task.WhenAll(Enumerable.Range(1, Writers).Select(member =>
            Task.Factory.StartNew(() => Write((ulong)member), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        void Write(ulong member)
        {
            (var options, var command) = (new SessionOptions(), new Command("put"));
            options.AddTo(command);
            ParseResult parsed = command.Parse(["--session", _file]);
            start.SignalAndWait();
            for (ulong count = 1; count <= 300; count++)
            {
                var written = KeyValuePair.Create(member, count);
                options.Close(parsed, new CausalSession(CausalToken.OfVector(new ClusterId(7), default, [written])), output: null);
                Assert.Contains(written, options.Open(parsed, "causal")!.Token.VectorOf(default));
            }
        }
    }
}
