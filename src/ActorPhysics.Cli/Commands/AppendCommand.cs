using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client.Streams;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Commands;

/// <summary>Appends one event to a stream.</summary>
internal static class AppendCommand
{
    public static Command Create()
    {
        var access = new StreamAccess("append", "Append an event to a stream. Example: actorphysics append order-17 paid --expect 2");
        var text = new ValueInput(access.Command, "text");
        var expect = new Option<long?>("--expect") { Description = "Append only if this is the stream's last sequence number (0 for a new stream); exit code 1 if not." };
        var tags = new Option<string[]>("--tag") { Description = "A tag of the event. May be repeated." };
        return access.Runs(AppendAsync, expect, tags);

        async Task<int> AppendAsync(ParseResult parsed, StreamClient streams, CancellationToken cancellation)
        {
            // On another thread, so that Ctrl-C ends a wait for standard input.
            byte[] data = await Task.Run(() => text.Read(parsed, StreamLimits.MaxAppendBytes).ToArray(), cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            string stream = access.StreamOf(parsed);
            var options = new AppendOptions { ExpectedSequence = parsed.GetValue(expect) };
            long sequence = await streams.AppendAsync(stream, [new NewEvent(data) { Tags = parsed.GetValue(tags) }], options, cancellation).ConfigureAwait(false);
            Console.WriteLine(access.IsJson(parsed) ? new JsonObject { ["stream"] = stream, ["sequence"] = sequence }.ToJsonString() : $"appended at sequence number {sequence}");
            return ExitCodes.Done;
        }
    }
}
