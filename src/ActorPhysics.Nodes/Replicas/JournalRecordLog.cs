using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>The node's journal failed for good: nothing more can be made durable until the process starts again from its disk.</summary>
internal sealed class JournalFaultException(JournalFault fault) : Exception($"The journal failed: {fault}")
{
    public JournalFault Fault { get; } = fault;
}

/// <summary>
/// A replica's stream in the node's journal. Appends that found the disk full are kept and handed over again, in order; a journal that
/// failed for good stops the replica.
/// </summary>
internal sealed class JournalRecordLog(ReplicaActor replica, IJournal journal, JournalStreamId stream, IEventLoop loop, JournalLatency? latency)
    : IRecordLog, IJournalCallback, ILoopWork, ITimerTarget
{
    // As the journal counts an append's size.
    private const int RecordOverheadBytes = 64;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);

    // Appends that are not durable yet, oldest first; kept only to be handed over again when the disk was full.
    private readonly Queue<(JournalSequence First, JournalRecord[] Records)> _open = new();

    // Written on the journal's thread, read on the loop.
    private readonly Lock _news = new();
    private ulong _durable;
    private JournalFault? _fault;
    private bool _posted;
    private long _answered;

    // One append at a time is timed.
    private (ulong Through, long Since)? _timed;

    // How many appends were handed to the journal, and how many of them it answered, as far as the loop knows.
    private long _handedOver;
    private long _answeredHere;
    private bool _waitingForSpace;

    public bool AcceptsCommands => !_waitingForSpace;

    /// <summary>Whether the last append that was answered found the disk full. It stays true during retries.</summary>
    public bool IsDiskFull { get; private set; }

    /// <summary>The last record that was appended in this run.</summary>
    public JournalSequence Last { get; private set; }

    /// <summary>The first record that waits for the disk; null if none does, or if the disk has answered that it is full.</summary>
    public JournalSequence? OldestOpen => _open.Count == 0 || IsDiskFull ? null : _open.Peek().First;

    public bool IsDurable(JournalSequence record) => !_open.TryPeek(out (JournalSequence First, JournalRecord[] Records) oldest) || oldest.First > record;

    public void Append(RecordNumber first, IReadOnlyList<HistoryEvent> records)
    {
        var sequence = new JournalSequence(first.Value);
        var encoded = new JournalRecord[records.Count];
        int start = 0, bytes = 0;
        for (int i = 0; i < encoded.Length; i++)
        {
            HistoryEvent record = records[i];
            ReadOnlyMemory<byte> head = HistoryEventCodec.Encode(record, out ReadOnlyMemory<byte> rest);
            encoded[i] = new JournalRecord(head, rest, record.IsGuarded);
            int cost = encoded[i].PayloadBytes + RecordOverheadBytes;
            if (i > start && bytes + cost > journal.MaxAppendBytes)
            {
                sequence = Enqueue(sequence, encoded[start..i]);
                (start, bytes) = (i, 0);
            }

            bytes += cost;
        }

        Enqueue(sequence, start == 0 ? encoded : encoded[start..]);
    }

    /// <returns>The sequence that follows.</returns>
    private JournalSequence Enqueue(JournalSequence first, JournalRecord[] records)
    {
        _open.Enqueue((first, records));
        if (!_waitingForSpace)
        {
            HandOver(first, records);
        }

        Last = LastOf((first, records));
        return Last.Next;
    }

    public void DiscardThrough(RecordNumber through) => journal.DeleteThrough(stream, new JournalSequence(through.Value));

    public void Durable(PersistTicket ticket) => Tell(ticket.Value, fault: null);

    public void Failed(PersistTicket ticket, JournalFault fault) => Tell(0, fault);

    public void RunOnLoop()
    {
        ulong durable;
        long answered;
        JournalFault? fault;
        lock (_news)
        {
            durable = _durable;
            answered = _answered;
            fault = _fault;
            _fault = null;
            _posted = false;
        }

        replica.Signal(new JournalMail(new RecordNumber(durable), answered, fault));
    }

    public void OnNews(JournalMail news, ReplicaEngine engine)
    {
        _answeredHere = news.Answered;
        if (news.Fault is { IsRecoverable: false } fault)
        {
            throw new JournalFaultException(fault);
        }

        if (news.Fault is not null && !_waitingForSpace)
        {
            _waitingForSpace = true;
            loop.SetTimer(loop.Now + RetryDelay, this, 0);
        }

        bool advanced = false;
        while (_open.TryPeek(out (JournalSequence First, JournalRecord[] Records) oldest) && LastOf(oldest).Value <= news.Durable.Value)
        {
            _open.Dequeue();
            advanced = true;
        }

        IsDiskFull = _waitingForSpace || (IsDiskFull && !advanced);
        if (advanced)
        {
            engine.OnDurable(news.Durable);
        }
    }

    /// <summary>
    /// The disk was full a while ago: everything that is still open is handed over again, in order, once nothing of the former attempt is
    /// unanswered; a late refusal would otherwise start a third.
    /// </summary>
    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (replica.IsStopped)
        {
            // Its journal is kept as it is, for diagnosis.
            return;
        }

        if (_answeredHere < _handedOver)
        {
            loop.SetTimer(loop.Now + RetryDelay, this, 0);
            return;
        }

        _waitingForSpace = false;
        foreach ((JournalSequence first, JournalRecord[] records) in _open)
        {
            HandOver(first, records);
        }
    }

    private void HandOver(JournalSequence first, JournalRecord[] records)
    {
        _handedOver++;
        if (latency is not null)
        {
            lock (_news)
            {
                _timed ??= (LastOf((first, records)).Value, latency.Now);
            }
        }

        journal.Append(stream, first, records, new PersistTicket(LastOf((first, records)).Value), this);
    }

    private static JournalSequence LastOf((JournalSequence First, JournalRecord[] Records) append) =>
        new(append.First.Value + (ulong)append.Records.Length - 1);

    private void Tell(ulong durable, JournalFault? fault)
    {
        lock (_news)
        {
            if (_timed is { } timed && durable >= timed.Through)
            {
                _timed = null;
                latency!.Record(timed.Since);
            }

            _answered++;
            _durable = Math.Max(_durable, durable);
            _fault = fault ?? _fault;
            if (_posted)
            {
                return;
            }

            _posted = true;
        }

        loop.Post(this);
    }
}
