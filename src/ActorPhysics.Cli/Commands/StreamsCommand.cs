using System.CommandLine;
using System.Text.Json.Nodes;
using ActorPhysics.Client.Streams;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Configuration.Binding;

namespace ActorPhysics.Cli.Commands;

/// <summary>Lists streams, and manages their retention and consumers.</summary>
internal static class StreamsCommand
{
    public static Command Create() => new("streams", "List streams, show their consumers' lag, and set their retention. Example: actorphysics streams describe clicks")
    {
        List(), Describe(), Retention(), DeleteConsumer(),
    };

    private static Command List()
    {
        var access = new StreamAccess("list", "Print the names of a space's streams, oldest first. Example: actorphysics streams list", namesStream: false);
        return access.Runs(async (parsed, streams, cancellation) =>
        {
            await foreach (string name in streams.ListAsync(cancellation).ConfigureAwait(false))
            {
                Console.WriteLine(access.IsJson(parsed) ? new JsonObject { ["stream"] = name }.ToJsonString() : name);
            }

            return ExitCodes.Done;
        });
    }

    private static Command Describe()
    {
        var access = new StreamAccess("describe", "Show a stream's size and retention, and its consumers with their lag. Example: actorphysics streams describe clicks");
        return access.Runs((parsed, streams, cancellation) => PrintAsync(streams, access.StreamOf(parsed), access.IsJson(parsed), cancellation));
    }

    private static Command Retention()
    {
        var access = new StreamAccess("retention", "Replace a stream's retention. Events beyond it are removed for good. Example: actorphysics streams retention clicks --max-age 7d");
        // A forgotten unit could empty the stream.
        var age = new DurationOption("--max-age") { Description = "Keep events this long, such as 90s, 12h or 7d.", BareUnit = null, Maximum = TimeSpan.MaxValue };
        var bytes = new Option<string?>("--max-bytes") { Description = "Keep this much event data, such as 4096 or 10GiB." };
        var events = new Option<long?>("--max-events") { Description = "Keep this many events." };
        var unlimited = new Option<bool>("--unlimited") { Description = "Keep everything.", Arity = ArgumentArity.Zero };
        access.Command.Validators.Add(result =>
        {
            if ((result.GetResult(age) ?? result.GetResult(bytes) ?? result.GetResult(events)) is not null == result.GetValue(unlimited))
            {
                result.AddError("give either limits (--max-age, --max-bytes, --max-events) or --unlimited");
            }
        });
        return access.Runs(SetAsync, age, bytes, events, unlimited);

        async Task<int> SetAsync(ParseResult parsed, StreamClient streams, CancellationToken cancellation)
        {
            var retention = new StreamRetention { MaxAge = age.Find(parsed), MaxBytes = ParseBytes(parsed.GetValue(bytes)), MaxEvents = parsed.GetValue(events) };
            await streams.SetRetentionAsync(access.StreamOf(parsed), retention, cancellation).ConfigureAwait(false);
            return await PrintAsync(streams, access.StreamOf(parsed), access.IsJson(parsed), cancellation).ConfigureAwait(false);
        }
    }

    private static Command DeleteConsumer()
    {
        var access = new StreamAccess("delete-consumer", "Forget a consumer's position; exit code 1 if there is none. Example: actorphysics streams delete-consumer clicks billing");
        var name = new DataArgument("consumer") { Description = "The consumer's name." };
        access.Command.Add(name);
        return access.Runs(async (parsed, streams, cancellation) =>
        {
            if (await streams.DeleteConsumerAsync(access.StreamOf(parsed), parsed.GetValue(name)!, cancellation).ConfigureAwait(false))
            {
                return await PrintAsync(streams, access.StreamOf(parsed), access.IsJson(parsed), cancellation).ConfigureAwait(false);
            }

            Console.Error.WriteLine($"the stream has no consumer '{parsed.GetValue(name)}'");
            return ExitCodes.Failed;
        });
    }

    private static long? ParseBytes(string? text) => text is null ? null
        : UnitText.TryParseBytes(text, out decimal bytes) && bytes is >= 1 and <= long.MaxValue ? (long)bytes
        : throw new FormatException($"--max-bytes: '{text}' is not a positive size, such as 4096 or 10GiB");

    private static async Task<int> PrintAsync(StreamClient streams, string stream, bool isJson, CancellationToken cancellation)
    {
        List<ConsumerInfo> consumers = [];
        await foreach (ConsumerInfo consumer in streams.ListConsumersAsync(stream, cancellation).ConfigureAwait(false))
        {
            consumers.Add(consumer);
        }

        StreamInfo info = await streams.DescribeAsync(stream, cancellation).ConfigureAwait(false);
        if (isJson)
        {
            JsonText.Print(new JsonObject
            {
                ["stream"] = stream,
                ["space"] = streams.Space.Space,
                ["firstSequence"] = info.FirstSequence,
                ["lastSequence"] = info.LastSequence,
                ["events"] = info.Events,
                ["bytes"] = info.Bytes,
                ["pinned"] = info.IsPinned,
                ["maxAgeSeconds"] = info.Retention.MaxAge?.TotalSeconds,
                ["maxBytes"] = info.Retention.MaxBytes,
                ["maxEvents"] = info.Retention.MaxEvents,
                ["consumers"] = JsonText.ArrayOf(consumers, each => new JsonObject { ["name"] = each.Name, ["position"] = each.Position, ["lag"] = each.Lag, ["belowCliff"] = each.IsBelowCliff }),
            });
            return ExitCodes.Done;
        }

        string?[] limits =
        [
            info.Retention.MaxAge is { } age ? $"{age.TotalSeconds} s" : null,
            info.Retention.MaxBytes is { } bytes ? $"{bytes} bytes" : null,
            info.Retention.MaxEvents is { } events ? $"{events} events" : null,
        ];
        Console.WriteLine($"{stream} in {streams.Space.Space}: {info.Events} events, {info.Bytes} bytes, readable from {info.FirstSequence}, last sequence number {info.LastSequence}");
        Console.WriteLine($"retention: {string.Join(", ", limits.OfType<string>().DefaultIfEmpty(info.IsPinned ? "unlimited (pinned)" : "unlimited"))}");
        consumers.ForEach(each => Console.WriteLine($"consumer {each.Name}: position {each.Position}, lag {each.Lag}{(each.IsBelowCliff ? ", below the cliff" : "")}"));
        return ExitCodes.Done;
    }
}
