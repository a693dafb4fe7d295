using System.Collections.Concurrent;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Buffers;

namespace ActorPhysics.Nodes.Loops;

/// <param name="bytes">What was queued with the call. Valid until it returns.</param>
internal delegate void QueuedCall(ReadOnlySpan<byte> bytes);

/// <summary>Carries calls from one loop to another, in order and in batches. One producer and one consumer at a time.</summary>
/// <param name="published">Wakes the consumer.</param>
/// <param name="batchBytes">A batch of this size is published at once.</param>
internal sealed class CallQueue(Action published, int batchBytes = 256 * 1024)
{
    // Roughly what a call's closure takes, so that calls without bytes count too.
    private const int CallBytes = 128;

    private readonly ConcurrentQueue<Batch> _published = new();
    private Batch _open = new(expectedCalls: 0, expectedBytes: 0);
    private long _publishedBytes;
    private bool _isRunning;

    /// <summary>The memory of the calls that have not run yet. For the producer.</summary>
    public long Bytes => Volatile.Read(ref _publishedBytes) + _open.SizeBytes;

    /// <summary>What the producer writes here goes to the next call that it adds.</summary>
    public PooledBuffer Buffer => _open.Buffer;

    public void Add(QueuedCall call, ReadOnlySpan<byte> bytes = default)
    {
        _open.Buffer.Write(bytes);
        _open.Calls.Add((call, _open.Buffer.Count));
        if (_open.SizeBytes >= batchBytes)
        {
            Publish();
        }
    }

    /// <summary>Hands the added calls to the consumer.</summary>
    public void Publish()
    {
        if (_open.Calls.Count > 0)
        {
            Interlocked.Add(ref _publishedBytes, _open.SizeBytes);
            (Batch full, _open) = (_open, new Batch(_open.Calls.Count, Math.Min(_open.Buffer.Count, batchBytes)));
            _published.Enqueue(full);
            published();
        }
    }

    /// <summary>Runs the calls that are published by now. Does nothing from within one of them.</summary>
    public void Run(ILoopFaultListener faults)
    {
        if (_isRunning)
        {
            return;
        }

        _isRunning = true;
        for (int left = _published.Count; left > 0 && _published.TryDequeue(out Batch? batch); left--)
        {
            batch.Run(faults);
            Interlocked.Add(ref _publishedBytes, -batch.SizeBytes);
            batch.Buffer.Dispose();
        }

        _isRunning = false;
    }

    private sealed class Batch(int expectedCalls, int expectedBytes)
    {
        public List<(QueuedCall Call, int End)> Calls { get; } = new(expectedCalls);

        public PooledBuffer Buffer { get; } = new(expectedBytes, maxBytes: Array.MaxLength);

        public long SizeBytes => Buffer.Count + ((long)Calls.Count * CallBytes);

        public void Run(ILoopFaultListener faults)
        {
            int start = 0;
            foreach ((QueuedCall call, int end) in Calls)
            {
                try
                {
                    call(Buffer.WrittenSpan[start..end]);
                }
                catch (Exception fault)
                {
                    faults.LoopFault(call, fault);
                }

                start = end;
            }
        }
    }
}
