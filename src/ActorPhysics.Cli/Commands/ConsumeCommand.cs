using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Nodes;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Cli.Commands;

/// <summary>Prints a stream's events.</summary>
internal sealed class ConsumeCommand
{
    private const int CommitEveryEvents = 1000;

    private readonly StreamAccess _access = new("consume", "Print a stream's events, one to a line; exit code 1 if requested events are gone. Example: actorphysics consume order-17 --follow");
    private readonly Option<long?> _from = new("--from") { Description = "The first sequence number. Default: after the consumer's position, or the oldest event that is kept." };
    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Wait for new events instead of ending.", Arity = ArgumentArity.Zero };
    private readonly Option<string?> _consumer = new("--consumer") { Description = "Keep the position in the cluster under this name, and fence any other reader of that name." };
    private readonly Option<long?> _limit = new("--limit") { Description = "End after this many events." };

    public static Command Create()
    {
        var consume = new ConsumeCommand();
        return consume._access.Runs(consume.RunAsync, consume._from, consume._follow, consume._consumer, consume._limit);
    }

    /// <summary>The console's own stream ignores a closed pipe, and a consumer would go on committing events that nobody gets.</summary>
    private static Stream OpenOutput()
    {
        if (!OperatingSystem.IsWindows() && Console.IsOutputRedirected)
        {
            var pipe = new FileStream(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
            if (!pipe.CanSeek)
            {
                return pipe;
            }

            pipe.Dispose();
        }

        return Console.OpenStandardOutput();
    }

    private static void Print(Stream output, StreamEvent stored, bool isJson)
    {
        ReadOnlySpan<byte> line = stored.Data.Span;
        if (isJson)
        {
            bool isText = Utf8.IsValid(line);
            line = Encoding.UTF8.GetBytes(new JsonObject
            {
                ["sequence"] = stored.Sequence,
                ["time"] = stored.Time,
                ["tags"] = JsonText.ArrayOf(stored.Tags, tag => tag),
                [isText ? "data" : "dataBase64"] = isText ? Encoding.UTF8.GetString(line) : Convert.ToBase64String(line),
            }.ToJsonString());
        }

        output.Write([.. line, (byte)'\n']);
    }

    private async Task<int> RunAsync(ParseResult parsed, StreamClient streams, CancellationToken cancellation)
    {
        (string stream, long? from, bool follows) = (_access.StreamOf(parsed), parsed.GetValue(_from), parsed.GetValue(_follow));
        if (parsed.GetValue(_limit) <= 0)
        {
            throw new ArgumentException("--limit must be greater than 0");
        }

        StreamConsumer? consumer = parsed.GetValue(_consumer) is { } name ? await streams.OpenConsumerAsync(stream, name, from, cancellation).ConfigureAwait(false) : null;
        if (from is null && consumer is null && await streams.DescribeAsync(stream, cancellation).ConfigureAwait(false) is { FirstSequence: > 1 and var first })
        {
            Console.Error.WriteLine($"note: the events before {first} were trimmed or deleted");
        }

        IAsyncEnumerable<StreamEvent> events = (consumer, follows) switch
        {
            (null, false) => streams.ReadAsync(stream, from, cancellation: cancellation),
            (null, true) => streams.FollowAsync(stream, from, cancellation: cancellation),
            (_, false) => consumer.ReadAsync(cancellation),
            (_, true) => consumer.FollowAsync(cancellation),
        };
        try
        {
            await PrintAsync(parsed, events, consumer, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (follows && cancellation.IsCancellationRequested)
        {
            // Ctrl-C is how following ends.
        }

        return ExitCodes.Done;
    }

    /// <summary>Commits what is printed whenever the next event is not at hand, and at the end.</summary>
    private async Task PrintAsync(ParseResult parsed, IAsyncEnumerable<StreamEvent> events, StreamConsumer? consumer, CancellationToken cancellation)
    {
        await using Stream output = OpenOutput();
        bool isJson = _access.IsJson(parsed);
        long printed = 0;

        // Not disposed: a commit may fail while a read is pending, and the enumerator holds nothing.
        IAsyncEnumerator<StreamEvent> reader = events.GetAsyncEnumerator(cancellation);
        for (long left = parsed.GetValue(_limit) ?? long.MaxValue; ; left--)
        {
            Task<bool> next = left > 0 ? reader.MoveNextAsync().AsTask() : Task.FromResult(false);
            if (printed > consumer?.Position && (!next.IsCompletedSuccessfully || !await next.ConfigureAwait(false) || left % CommitEveryEvents == 0))
            {
                await CommitAsync(consumer, printed, retries: parsed.GetValue(_follow), cancellation).ConfigureAwait(false);
            }

            if (!await next.ConfigureAwait(false))
            {
                return;
            }

            Print(output, reader.Current, isJson);
            printed = reader.Current.Sequence;
        }
    }

    private static async Task CommitAsync(StreamConsumer consumer, long sequence, bool retries, CancellationToken cancellation)
    {
        while (consumer.Position < sequence)
        {
            try
            {
                // What is printed is committed also after Ctrl-C.
                await consumer.CommitAsync(sequence, CancellationToken.None).ConfigureAwait(false);
            }
            catch (RequestException failure) when (retries && failure is RequestTimedOutException or OutcomeUnknownException or SessionExpiredException or OverloadedException)
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }
    }
}
