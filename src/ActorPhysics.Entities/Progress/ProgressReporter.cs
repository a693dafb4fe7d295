using ActorPhysics.Actors.Ports;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Services;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Progress;

/// <summary>
/// Keeps the pieces of one run of a function, and copies them to whichever node leads the entity's shard. Thread-safe. See docs/design/progress.md.
/// </summary>
internal sealed class ProgressReporter(EntityCaller caller, RunningCall call, ProgressSource source) : IDisposable
{
    public const int BatchBytes = 32 * 1024;

    private static readonly TimeSpan BatchTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(5);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _closing = new();

    // Null until there is something to send.
    private PieceBuffers.Buffer? _buffer;

    // A timestamp. Null while pieces are taken.
    private long? _closedAt;

    /// <summary>Null if nobody may read what the attempt reports. Dispose of it when the function has ended.</summary>
    public static ProgressReporter? Begin(EffectDelivery delivery)
    {
        if (delivery.Call is not RunningCall { Item: { AfterErasure: 0 } item, Entities.Caller: var caller } call)
        {
            return null;
        }

        var reporter = new ProgressReporter(caller, call, new ProgressSource
        {
            Run = (uint)caller.Runtime.NextId() | 1,
            Lane = ByteString.CopyFrom(call.Lane),
            Number = item.Number,
            Destination = item.Queue,
            Name = StepTags.IsGivenName(item.Name) ? item.Name : "",
            Attempt = delivery.Attempt,
            Group = delivery.Token.Group.Value,
            AppliedIndex = delivery.Certificate.Coordinate.Index.Value,
            BeganAt = (ulong)caller.Clock.GetUtcNow().ToUnixTimeMilliseconds(),
        });
        if (delivery.Attempt > 1 || !delivery.IsUnderFirstLeader)
        {
            // The readers of an earlier attempt must begin again, even if this one reports nothing.
            reporter.Add([]);
        }

        return reporter;
    }

    public void Add(ReadOnlySpan<byte> line)
    {
        lock (_gate)
        {
            if (_closedAt is not null)
            {
                return;
            }

            if (_buffer is null)
            {
                call.ProgressRun = source.Run;
                _buffer = caller.Progress.Buffers.Open();
                caller.Runtime.Post(() => _ = RunAsync(_buffer));
            }

            _buffer.Append(line);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_closedAt is null && _buffer is not null)
            {
                caller.Runtime.Post(_closing.SetResult);
            }

            _closedAt ??= caller.Clock.GetTimestamp();
        }
    }

    private async Task RunAsync(PieceBuffers.Buffer buffer)
    {
        // It fails only when the node has stopped, and the leader then tells the readers of the gap.
        await SendAsync(buffer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Dispose();
        buffer.Release();
    }

    private async Task SendAsync(PieceBuffers.Buffer buffer)
    {
        var report = new ReportProgress { Key = call.Item.Call.Key, Source = source };
        long answeredAt = caller.Clock.GetTimestamp();
        while (TimeSinceClose() is var closed && !(closed >= ProgressTimes.Retention))
        {
            PieceSlice slice = buffer.Read(report.Offset, BatchBytes);
            report.Offset = slice.Offset;
            report.Pieces = slice.Lines;
            report.IsOldest = slice.IsOldest;
            report.IsLast = closed is not null && slice.End == buffer.End;
            report.IsLate = caller.Clock.GetElapsedTime(answeredAt) > ProgressTimes.Retention - ProgressTimes.Patience;
            if (await caller.Progress.TryReportAsync(report).ConfigureAwait(false) is not { } ack)
            {
                continue;
            }

            answeredAt = caller.Clock.GetTimestamp();
            report.Offset = ack.Offset;
            bool isComplete = report.IsLast && ack.Offset == slice.End;
            if (ack.IsDismissed || (isComplete && ack.IsSettled && caller.Progress.Buffers.IsCrowded))
            {
                return;
            }

            if (isComplete)
            {
                // A report has the leader look for the call's end and tell its readers, so they come often at first.
                bool expectsEnd = !ack.IsSettled && closed < ProgressTimes.Heartbeat;
                await DelayAsync(expectsEnd ? ShortestPause + closed!.Value : ProgressTimes.Heartbeat).ConfigureAwait(false);
            }
            else if (ack.Offset == slice.End && slice.Lines.Length < BatchBytes)
            {
                await WaitForNewsAsync(buffer, ack.Offset).ConfigureAwait(false);
            }
        }
    }

    private async Task WaitForNewsAsync(PieceBuffers.Buffer buffer, long sent)
    {
        for (TimeSpan waited = default; waited < ProgressTimes.Heartbeat; waited += BatchTime)
        {
            await Task.WhenAny(_closing.Task, DelayAsync(BatchTime)).ConfigureAwait(false);
            if (_closing.Task.IsCompleted || buffer.End > sent)
            {
                return;
            }
        }
    }

    private Task DelayAsync(TimeSpan delay) => caller.Runtime.DelayAsync(delay, caller.Clock, CancellationToken.None);

    private TimeSpan? TimeSinceClose()
    {
        lock (_gate)
        {
            return _closedAt is { } closedAt ? caller.Clock.GetElapsedTime(closedAt) : null;
        }
    }
}
