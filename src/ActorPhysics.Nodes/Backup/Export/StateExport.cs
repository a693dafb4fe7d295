using System.Buffers;
using System.IO.Pipelines;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>
/// Captures a replica's state and serializes it as fast as a client reads it. That takes a thread of its own: on the node's worker a slow client
/// would hold up snapshots. Used on the loop.
/// </summary>
internal sealed class StateExport : IDisposable
{
    private const int BufferBytes = 1024 * 1024;
    private static readonly TimeSpan ReadWait = TimeSpan.FromSeconds(1);

    public static readonly PipeOptions Buffering = new(
        pauseWriterThreshold: BufferBytes, resumeWriterThreshold: BufferBytes / 2, minimumSegmentSize: 64 * 1024, useSynchronizationContext: false);

    private readonly Pipe _pipe;
    private readonly NodePorts _ports;
    private readonly ClientPressure _pressure;
    private readonly int _maxChunkBytes;
    private readonly string _name;

    // Null once the serializing thread owns it.
    private ReplicatedStateCapture? _capture;
    private long _sentBytes;
    private MonotonicTime? _answeredAt;
    private bool _isReading;
    private Task _read = Task.CompletedTask;

    public StateExport(ReplicaActor replica, NodePorts ports, ClientPressure pressure, int maxChunkBytes)
    {
        (_pipe, _ports, _maxChunkBytes, _name) = (new Pipe(ports.ExportPipe), ports, maxChunkBytes, replica.Group.ToString());
        _pressure = pressure;
        try
        {
            _capture = replica.CaptureState();
        }
        catch (Exception fault)
        {
            // A machine that throws here fails the backup, not the node.
            _pipe.Writer.Complete(fault);
        }
    }

    public void Read(IOrderAsker asker, long offsetBytes)
    {
        if (_isReading || offsetBytes != _sentBytes)
        {
            asker.Answer(ResponseOutcome.BadRequest, "a state is read once, in order");
            return;
        }

        if (_capture is { } capture)
        {
            _capture = null;
            _ports.StartExport(() => Serialize(capture));
        }

        _isReading = true;
        _read = AnswerAsync(asker);
    }

    public void Dispose()
    {
        _capture?.Dispose();
        _capture = null;

        // The serializing thread gets this exception from its next write.
        _ = _read.ContinueWith(
            _ => _pipe.Reader.Complete(new ObjectDisposedException(nameof(StateExport))), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    private void Serialize(ReplicatedStateCapture capture)
    {
        try
        {
            using (capture)
            {
                capture.PrepareVerification().Invoke();
                using var output = new BufferedStream(_pipe.Writer.AsStream(leaveOpen: true), _maxChunkBytes);
                capture.WriteTo(output);
            }

            _pipe.Writer.Complete();
        }
        catch (Exception fault)
        {
            _pipe.Writer.Complete(fault);
        }
    }

    private async Task AnswerAsync(IOrderAsker asker)
    {
        using var wait = new CancellationTokenSource(ReadWait, _ports.Time);
        try
        {
            ReadResult read = await _pipe.Reader.ReadAsync(wait.Token).ConfigureAwait(false);
            byte[] chunk = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, _maxChunkBytes)).ToArray();
            _pipe.Reader.AdvanceTo(read.Buffer.GetPosition(chunk.Length));
            _ports.Loop.Post(new Reply(this, chunk.Length, () => asker.Answer(chunk)));
        }
        catch (OperationCanceledException) when (wait.IsCancellationRequested)
        {
            _ports.Loop.Post(new Reply(this, 0, () => asker.Answer(ResponseOutcome.Overloaded, "the next chunk is not ready")));
        }
        catch (Exception fault)
        {
            // A replica on disk closes its state when it is merged away, or discarded after a move. The client then takes a new cut.
            ResponseOutcome outcome = fault.GetBaseException() is ObjectDisposedException ? ResponseOutcome.Unavailable : ResponseOutcome.Refused;
            string hint = outcome == ResponseOutcome.Unavailable ? " It may have been merged or moved meanwhile." : "";
            _ports.Loop.Post(new Reply(this, 0, () => asker.Answer(outcome, $"{_name} cannot be backed up: {fault.Message}{hint}")));
        }
    }

    private sealed class Reply(StateExport export, int bytes, Action answer) : ILoopWork, ITimerTarget
    {
        /// <summary>The time since the last answer is what both sides have spent on a chunk.</summary>
        public void RunOnLoop()
        {
            MonotonicTime now = export._ports.Loop.Now;
            if (bytes > 0 && export._answeredAt is { } last && export._pressure.At(now).RestAfterCopy(now - last) is { Ticks: > 0 } rest)
            {
                export._ports.Loop.SetTimer(now + rest, this, tag: 0);
            }
            else
            {
                Send();
            }
        }

        public void TimerFired(TimerHandle timer, ulong tag) => Send();

        private void Send()
        {
            export._answeredAt = export._ports.Loop.Now;
            export._isReading = false;
            export._sentBytes += bytes;
            answer();
        }
    }
}
