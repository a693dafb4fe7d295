using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// Tells groups how transactions ended that are over for their callers. It leaves with the client's next transaction for the same group, so that both become one log entry;
/// if none comes soon, alone. One such request to a group is under way at a time, with all that came up during the last one. Called from many threads.
/// </summary>
internal sealed class Conclusions(ITransactionCarrier carrier, ClientRuntime runtime)
{
    private const int MostAtOnce = 256;

    /// <summary>Keys are locked until their groups have heard: for so long that waits for company.</summary>
    private static readonly TimeSpan Haste = TimeSpan.FromMilliseconds(2);

    /// <summary>That all parts have heard of a commit frees no key.</summary>
    private static readonly TimeSpan Leisure = TimeSpan.FromMilliseconds(50);

    /// <summary>For so long nothing waits when somebody met a lock: a transaction takes a few steps to let go of all of its keys.</summary>
    private static readonly TimeSpan Rush = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Space, GroupId Group), Line> _lines = [];
    private long _rushUntil = long.MinValue;

    /// <summary>What waits for its turn at a group.</summary>
    private sealed class Line
    {
        public Queue<Conclusion> Waiting { get; } = [];
        public bool IsBusy { get; set; }

        /// <summary>What waits should have left while a request was under way.</summary>
        public bool IsLate { get; set; }

        /// <summary>By when the first of what waits is to leave; the greatest while nothing waits.</summary>
        public long LeavesBy { get; set; } = long.MaxValue;
        public ITimer? Timer { get; set; }

        /// <summary>When the timer fires; the greatest while it does not run.</summary>
        public long FiresAt { get; set; } = long.MaxValue;
    }

    /// <summary>Gives an order about a part, with others. Null when nothing can be said: it is to be given again, alone.</summary>
    public Task<PartReply?> AskAsync(CommandKind kind, PartAnchor anchor, byte[] payload)
    {
        var conclusion = new Conclusion(kind, anchor, payload);
        Line? line;
        bool leavesNow;
        lock (_gate)
        {
            if (!_lines.TryGetValue((anchor.Space, anchor.Group), out line))
            {
                _lines.Add((anchor.Space, anchor.Group), line = new Line());
            }

            line.Waiting.Enqueue(conclusion);
            leavesNow = kind != CommandKind.Settle && carrier.Clock.GetTimestamp() < _rushUntil;
            if (!leavesNow)
            {
                LeaveWithin(line, kind == CommandKind.Settle ? Leisure : Haste);
            }
        }

        if (leavesNow)
        {
            _ = CarryAsync(line);
        }

        return conclusion.Reply.Task;
    }

    /// <summary>A transaction is about to leave for the group of this part: what waits there goes first.</summary>
    public void Accompany(PartAnchor anchor)
    {
        Line? line;
        lock (_gate)
        {
            _lines.TryGetValue((anchor.Space, anchor.Group), out line);
        }

        if (line is not null)
        {
            _ = CarryAsync(line);
        }
    }

    /// <summary>Somebody has met a locked key, and it may be one of ours: nothing waits for company now.</summary>
    public void Hurry()
    {
        Line[] lines;
        lock (_gate)
        {
            long now = carrier.Clock.GetTimestamp();
            bool isRushed = now < _rushUntil;
            _rushUntil = now + InClockTicks(Rush);
            if (isRushed)
            {
                // What frees keys leaves at once already.
                return;
            }

            lines = [.. _lines.Values.Where(line => line.Waiting.Count > 0)];
        }

        foreach (Line line in lines)
        {
            _ = CarryAsync(line);
        }
    }

    /// <summary>Call under the gate.</summary>
    private void LeaveWithin(Line line, TimeSpan patience)
    {
        line.LeavesBy = Math.Min(line.LeavesBy, carrier.Clock.GetTimestamp() + InClockTicks(patience));
        SetTimer(line);
    }

    /// <summary>A timer that fires earlier is left as it is, and set anew when it has: most of what waits leaves before its time. Call under the gate.</summary>
    private void SetTimer(Line line)
    {
        if (line.LeavesBy < line.FiresAt)
        {
            line.FiresAt = line.LeavesBy;
            line.Timer ??= carrier.Clock.CreateTimer(_ => OnTime(line), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

            // Timers know whole milliseconds, and one that fires too early would only be set again.
            double leftMs = 1000.0 * (line.LeavesBy - carrier.Clock.GetTimestamp()) / carrier.Clock.TimestampFrequency;
            line.Timer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(Math.Max(0, leftMs))), Timeout.InfiniteTimeSpan);
        }
    }

    private void OnTime(Line line)
    {
        lock (_gate)
        {
            line.FiresAt = long.MaxValue;
            if (line.LeavesBy > carrier.Clock.GetTimestamp())
            {
                SetTimer(line);
                return;
            }
        }

        _ = CarryAsync(line);
    }

    private long InClockTicks(TimeSpan time) => (long)(time.TotalSeconds * carrier.Clock.TimestampFrequency);

    /// <summary>Carries all that waits, unless somebody is at it.</summary>
    private async Task CarryAsync(Line line)
    {
        for (bool isMine = false; Take(line, ref isMine) is { Length: > 0 } batch;)
        {
            await CarryAsync(batch).ConfigureAwait(false);
        }
    }

    private Conclusion[] Take(Line line, ref bool isMine)
    {
        lock (_gate)
        {
            if (line.IsBusy && !isMine)
            {
                line.IsLate = true;
                return [];
            }

            bool leaves = !isMine || line.IsLate;
            var batch = new Conclusion[leaves ? Math.Min(line.Waiting.Count, MostAtOnce) : 0];
            for (int i = 0; i < batch.Length; i++)
            {
                batch[i] = line.Waiting.Dequeue();
            }

            line.IsLate = leaves && line.Waiting.Count > 0;
            line.LeavesBy = line.Waiting.Count > 0 ? line.LeavesBy : long.MaxValue;
            line.IsBusy = isMine = batch.Length > 0;
            return batch;
        }
    }

    private async Task CarryAsync(Conclusion[] batch)
    {
        var commands = new CommandBatchWriter();
        foreach (Conclusion conclusion in batch)
        {
            commands.Add(new CommandView { Kind = conclusion.Kind, Payload = conclusion.Payload });
        }

        Reply<ReadOnlyMemory<byte>> reply = default;
        TransactionAnswer[]? answers = null;
        try
        {
            reply = await carrier.OrderAsync(batch[0].Anchor, CommandKind.Conclude, commands.Take(), carrier.RequestTimeout, CancellationToken.None).ConfigureAwait(false);
            answers = TransactionAnswer.TryDecodeAll(reply.Result.Span);
        }
        catch (Exception trouble) when (trouble is RequestException or ObjectDisposedException)
        {
            // Each is tried again by whoever wants it.
            answers = null;
        }
        catch (Exception unexpected)
        {
            // Whoever waits learns of it, and the line goes on with the next.
            Array.ForEach(batch, conclusion => conclusion.Reply.SetException(unexpected));
            return;
        }

        for (int i = 0; i < batch.Length; i++)
        {
            TaskCompletionSource<PartReply?> waiter = batch[i].Reply;
            PartReply? answer = answers?.Length == batch.Length ? new PartReply(answers[i], reply.Coordinate, reply.EncodedProof) : null;
            runtime.Post(() => waiter.SetResult(answer));
        }
    }

    private sealed record Conclusion(CommandKind Kind, PartAnchor Anchor, byte[] Payload)
    {
        public TaskCompletionSource<PartReply?> Reply { get; } = new();
    }
}
