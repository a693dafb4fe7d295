using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Attempts;

/// <summary>Sends the heartbeats, checkpoints and results of attempts, in a batch for each shard that has their entities. Used on the loop.</summary>
/// <param name="answered">Gets each report with the time of its sending. One that failed has <see cref="AttemptStatus.Elsewhere"/>.</param>
internal sealed class AttemptReporter(NodeCore node, EntityCaller caller, Action<OpenAttempt, Settlement, AttemptStatus, MonotonicTime> answered)
    : ILoopWork, ITimerTarget
{
    private const int MaxBatchBytes = 512 * 1024;

    // What surrounds the key and the reports in a request, and each report.
    private const int RequestOverheadBytes = 256;
    private const int RowOverheadBytes = 8;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly LoopQueue<Action> _posted = new(node.Loop, static work => work());
    private readonly List<OpenAttempt> _due = [];
    private readonly List<OpenAttempt> _paused = [];

    /// <summary>Several reports can fail before an attempt counts as cut off.</summary>
    private TimeSpan Timeout => node.Options.Effects.MaxSilence / 5;

    /// <summary>How many more bytes a request with this report can hold. Callable from any thread.</summary>
    public int RoomBeside(Settlement report) =>
        Math.Min(MaxBatchBytes, node.Options.Limits.MaxCommandBytes) - RequestOverheadBytes - report.Lane.Length - report.CalculateSize();

    public void Report(OpenAttempt open)
    {
        if (open.IsReporting)
        {
            return;
        }

        open.IsReporting = true;
        _due.Add(open);
        if (_due.Count == 1)
        {
            node.Loop.Post(this);
        }
    }

    public void ReportAfterPause(OpenAttempt open)
    {
        _paused.Add(open);
        if (_paused.Count == 1)
        {
            node.Loop.SetTimer(node.Loop.Now + Pause, this, tag: 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _paused.ForEach(Report);
        _paused.Clear();
    }

    public void RunOnLoop()
    {
        List<Row> rows = _due.ConvertAll(open => new Row(open, Fit(open), node.Loop.Now));
        _due.Clear();
        _ = RouteAsync(rows);
    }

    private Settlement Fit(OpenAttempt open)
    {
        Settlement report = open.NextReport();
        if (report.Answer is not null && RoomBeside(report) < 0)
        {
            LostReplies.Replace(report, open.Attempt.Item, node.Options.Limits.MaxCommandBytes);
        }

        LostReplies.Report([report], node.Failures);
        return report;
    }

    /// <summary>The map may be stale. A batch goes to the shard of its first entity, and the others that are not there come again.</summary>
    private async Task RouteAsync(List<Row> rows)
    {
        ShardMap map;
        try
        {
            map = await caller.MapAsync(Timeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            Fail(rows, fault);
            return;
        }

        foreach (List<Row> batch in rows
            .GroupBy(row => map.Find(EntityEnvelope.PlaceOf(row.Open.Attempt.Owner)).Id).SelectMany(InBatches))
        {
            _ = SendAsync(batch);
        }
    }

    private List<List<Row>> InBatches(IEnumerable<Row> rows)
    {
        List<List<Row>> batches = [];
        int room = 0;
        foreach (Row row in rows)
        {
            room -= row.Report.CalculateSize() + RowOverheadBytes;
            if (room < 0)
            {
                batches.Add([]);
                room = RoomBeside(row.Report);
            }

            batches[^1].Add(row);
        }

        return batches;
    }

    private async Task SendAsync(List<Row> batch)
    {
        var reports = new Settlements { Rows = { batch.Select(row => row.Report) } };
        var call = new EntityCall { Key = ByteString.CopyFrom(batch[0].Open.Attempt.Owner), AttemptReports = reports.ToByteString() };
        try
        {
            Reply<ReadOnlyMemory<byte>> reply = await caller.SendAsync(call, Timeout, CancellationToken.None).ConfigureAwait(false);
            AttemptStatuses statuses = AttemptStatuses.Parser.ParseFrom(reply.Result.Span);
            _posted.Add(() => Answer(batch, statuses));
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            Fail(batch, fault);
        }
    }

    private void Fail(List<Row> rows, Exception fault) => _posted.Add(() =>
    {
        node.Failures.Report("Reporting on running calls", fault.GetType().Name, fault.Message, fault: null);
        Answer(rows, new AttemptStatuses());
    });

    private void Answer(List<Row> rows, AttemptStatuses statuses)
    {
        foreach ((int place, Row row) in rows.Index())
        {
            row.Open.IsReporting = false;
            answered(row.Open, row.Report, statuses.Rows.ElementAtOrDefault(place), row.SentAt);
        }
    }

    private sealed record Row(OpenAttempt Open, Settlement Report, MonotonicTime SentAt);
}
