using System.Diagnostics;
using ActorPhysics.Client;

namespace ActorPhysics.Cli.Bench;

/// <summary>How it goes, a few times a second.</summary>
/// <param name="Done">From 0, when the warm-up begins, to 1.</param>
/// <param name="PerSecond">Answers since the last time.</param>
internal readonly record struct LoadProgress(double Done, double PerSecond, long Refused, long Errors);

/// <summary>Drives a cluster with the clients of a workload, and measures.</summary>
internal sealed class LoadRun(LoadPlan plan, IBenchWorkload workload)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(500);

    public async Task<LoadReport> RunAsync(ClientOptions options, Action<LoadProgress>? progress, CancellationToken cancellation)
    {
        var connections = new ActorPhysicsClient[Math.Clamp(plan.Connections, 1, plan.Clients)];
        try
        {
            for (int i = 0; i < connections.Length; i++)
            {
                connections[i] = await ActorPhysicsClient.ConnectAsync(OptionsOf(options, i), cancellation).ConfigureAwait(false);
            }

            await workload.PrepareAsync(connections[0], cancellation).ConfigureAwait(false);
            LoadReport report = await MeasureAsync(connections, progress, cancellation).ConfigureAwait(false);
            return report with { Wrong = await workload.CheckAsync(connections[0], cancellation).ConfigureAwait(false) };
        }
        finally
        {
            foreach (ActorPhysicsClient connection in connections.Where(connection => connection is not null))
            {
                await connection.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task<LoadReport> MeasureAsync(ActorPhysicsClient[] connections, Action<LoadProgress>? progress, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        long begin = start + TicksOf(plan.WarmUp);
        var meter = new LoadMeter(workload.Operations.Count, begin, begin + TicksOf(plan.Duration));
        using Pacer? pacer = plan.PerSecond is { } perSecond ? new Pacer(perSecond, start, meter.End) : null;
        var running = new Task[plan.Clients];
        for (int i = 0; i < running.Length; i++)
        {
            IWorkloadClient client = workload.CreateClient(connections[i % connections.Length], i);
            running[i] = Task.Run(() => pacer is null ? RunClosedAsync(client, meter) : RunPacedAsync(client, pacer, meter), cancellation);
        }

        pacer?.Start();
        Task all = Task.WhenAll(running);
        TimeSpan processorTime = await WatchAsync(all, start, meter, progress, cancellation).ConfigureAwait(false);
        await all.WaitAsync(cancellation).ConfigureAwait(false);
        return LoadReport.Of(plan, workload, connections.Length, meter, processorTime);
    }

    private static async Task RunClosedAsync(IWorkloadClient client, LoadMeter meter)
    {
        // Not through RunOnceAsync, which costs a task per request.
        for (long due = Stopwatch.GetTimestamp(), ended; due < meter.End; due = ended)
        {
            try
            {
                await client.RunAsync(out int kind).ConfigureAwait(false);
                meter.CountAnswer(kind, due, ended = Stopwatch.GetTimestamp());
            }
            catch (RequestException failure)
            {
                meter.CountFailure(due, failure);
                ended = Stopwatch.GetTimestamp();
            }
        }
    }

    private static async Task RunPacedAsync(IWorkloadClient client, Pacer pacer, LoadMeter meter)
    {
        while (await pacer.NextAsync().ConfigureAwait(false) is { } due)
        {
            if (Stopwatch.GetTimestamp() < meter.End)
            {
                await RunOnceAsync(client, due, meter).ConfigureAwait(false);
            }
            else
            {
                meter.CountUnsent(due);
            }
        }
    }

    private static async ValueTask RunOnceAsync(IWorkloadClient client, long due, LoadMeter meter)
    {
        try
        {
            await client.RunAsync(out int kind).ConfigureAwait(false);
            meter.CountAnswer(kind, due, Stopwatch.GetTimestamp());
        }
        catch (RequestException failure)
        {
            meter.CountFailure(due, failure);
        }
    }

    /// <summary>Tells how it goes until the clients are done.</summary>
    /// <returns>What this process took of the processors while it measured.</returns>
    private static async Task<TimeSpan> WatchAsync(Task all, long start, LoadMeter meter, Action<LoadProgress>? progress, CancellationToken cancellation)
    {
        await UntilAsync(meter.Begin, all, cancellation).ConfigureAwait(false);
        TimeSpan before = Environment.CpuUsage.TotalTime;
        long last = meter.Begin;
        long answered = 0;
        while (!all.IsCompleted && last < meter.End)
        {
            await UntilAsync(Math.Min(last + TicksOf(ProgressInterval), meter.End), all, cancellation).ConfigureAwait(false);
            long now = Stopwatch.GetTimestamp();
            long more = meter.Answered - answered;
            double done = Math.Clamp((double)(now - start) / (meter.End - start), 0, 1);
            progress?.Invoke(new LoadProgress(done, more / Stopwatch.GetElapsedTime(last, now).TotalSeconds, meter.Refused, meter.Failed));
            answered += more;
            last = now;
        }

        return Environment.CpuUsage.TotalTime - before;
    }

    private static async Task UntilAsync(long time, Task unless, CancellationToken cancellation)
    {
        long now = Stopwatch.GetTimestamp();
        if (now < time)
        {
            await Task.WhenAny(unless, Task.Delay(Stopwatch.GetElapsedTime(now, time), cancellation)).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>An overloaded cluster's refusals are part of what an open loop measures; a closed loop waits and tries again, as clients do.</summary>
    private ClientOptions OptionsOf(ClientOptions options, int number) => options with
    {
        InlineContinuations = true,
        Name = $"bench-{number}",
        MaxOverloadRetries = plan.PerSecond is null ? options.MaxOverloadRetries : 0,
        MaxPendingRequests = Math.Max(options.MaxPendingRequests, plan.Clients),
    };

    private static long TicksOf(TimeSpan duration) => (long)(duration.TotalSeconds * Stopwatch.Frequency);
}
