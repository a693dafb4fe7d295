using System.CommandLine;
using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Client.Streams;
using ActorPhysics.Nodes;

namespace ActorPhysics.Cli.Commands;

/// <summary>Fills a space with events, and measures the replay of one stream as the others grow.</summary>
internal static class BenchAppendCommand
{
    private const int Stages = 10;
    private const int ReplayedEvents = 100;
    private const int Replays = 51;

    public static Command Create()
    {
        var access = new StreamAccess("append", "Append events to new streams, which stay in the space. After each tenth, time the replay of a stream of 100 events.", namesStream: false);
        var events = new Option<int>("--events") { Description = "How many events.", DefaultValueFactory = _ => 100_000 };
        var count = new Option<int>("--streams") { Description = "Over how many streams.", DefaultValueFactory = _ => 1000 };
        var bytes = new Option<int>("--bytes") { Description = "The size of an event's random data.", DefaultValueFactory = _ => 200 };
        var clients = new Option<int>("--clients") { Description = "How many appends are under way at once.", DefaultValueFactory = _ => 1000 };
        var batch = new Option<int>("--batch") { Description = "How many events an append has.", DefaultValueFactory = _ => 1 };
        return access.Runs(RunAsync, events, count, bytes, clients, batch);

        async Task<int> RunAsync(ParseResult parsed, StreamClient streams, CancellationToken cancellation)
        {
            int Within(Option<int> option, int min, int max) =>
                parsed.GetValue(option) is var value && value >= min && value <= max ? value : throw new ArgumentException($"{option.Name} must be between {min} and {max}");
            (long total, int names, int size) = (Within(events, Stages, int.MaxValue), Within(count, 1, int.MaxValue), Within(bytes, 0, 1 << 20));
            int each = Within(batch, 1, (int)Math.Min(1000, total / Stages));
            long appends = total / each;
            var parallel = new ParallelOptions { MaxDegreeOfParallelism = Within(clients, 1, 10_000), CancellationToken = cancellation };
            string run = $"bench-{Random.Shared.Next():x8}";
            await Parallel.ForAsync(0, ReplayedEvents, parallel, (_, token) => AppendAsync(streams, run, size, events: 1, token)).ConfigureAwait(false);
            for (int stage = 0; stage < Stages; stage++)
            {
                (long from, long to, long began) = (appends * stage / Stages, appends * (stage + 1) / Stages, Stopwatch.GetTimestamp());
                await Parallel.ForAsync(from, to, parallel, (number, token) => AppendAsync(streams, $"{run}-{number % names}", size, each, token)).ConfigureAwait(false);
                double rate = (to - from) * each / Stopwatch.GetElapsedTime(began).TotalSeconds;
                double replayMs = await MedianReplayMsAsync(streams, run, cancellation).ConfigureAwait(false);
                Console.WriteLine(access.IsJson(parsed)
                    ? new JsonObject { ["events"] = to * each, ["eventsPerSecond"] = rate, ["replayP50Ms"] = replayMs }.ToJsonString()
                    : $"{to * each:N0} events: {rate:N0} events/s, replay p50 {replayMs:N2} ms");
            }

            return ExitCodes.Done;
        }
    }

    private static ValueTask AppendAsync(StreamClient streams, string stream, int size, int events, CancellationToken cancellation)
    {
        byte[] data = new byte[size * events];
        Random.Shared.NextBytes(data);
        return new ValueTask(streams.AppendAsync(stream, [.. Enumerable.Range(0, events).Select(i => new NewEvent(data.AsMemory(i * size, size)))], cancellation: cancellation));
    }

    private static async Task<double> MedianReplayMsAsync(StreamClient streams, string stream, CancellationToken cancellation)
    {
        double[] times = new double[Replays];
        for (int i = 0; i < Replays; i++)
        {
            (long began, int read) = (Stopwatch.GetTimestamp(), 0);
            await foreach (StreamEvent _ in streams.ReadAsync(stream, cancellation: cancellation).ConfigureAwait(false))
            {
                read++;
            }

            times[i] = read == ReplayedEvents ? Stopwatch.GetElapsedTime(began).TotalMilliseconds : throw new InvalidDataException($"the replay returned {read} of {ReplayedEvents} events");
        }

        return times.Order().ElementAt(Replays / 2);
    }
}
