using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Escrow;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Escrow;

/// <summary>The real store and storage under a model of a causal replica: its updates are acknowledged and replicated only once they are durable.</summary>
internal sealed class SimulatedHolder : IJournal, IJournalCallback
{
    private static readonly JournalStreamId Stream = new(new GroupId(1), new ReplicaId(1));

    private readonly SeededRandom _random;
    private readonly Queue<(CausalEvent Event, Action WhenDurable)> _waitingForDisk = [];
    private readonly CausalMedium _medium = new();
    private readonly CausalMedium _backup = new();
    private CausalStorage _storage = null!;
    private CausalHistory _history = null!;
    private ulong _run;
    private bool _hasAppended;

    public SimulatedHolder(SeededRandom random)
    {
        _random = random;
        Restart();
    }

    public CrdtStore Store => _history.Store;

    public ulong Member => _storage.Member;

    /// <summary>The operator knows this. The holder does not.</summary>
    public bool WasRestored { get; private set; }

    public bool IsCutOff { get; set; }

    /// <summary>The ids of the spends that became durable here, since the disk last suffered.</summary>
    public SortedSet<string> Spends { get; } = new(StringComparer.Ordinal);

    /// <summary>The runs since the disk last suffered. Its log is complete for them.</summary>
    public SortedSet<ulong> CompleteRuns { get; } = [];

    IReadOnlyList<JournalStreamId> IJournal.Streams => [Stream];

    int IJournal.MaxAppendBytes => int.MaxValue;

    public void Update(CrdtUpdate update, Action<HolderReply> whenDurable)
    {
        var dot = new Dot(_run, _history.Seen[_run] + 1);
        if (Store.TryPrepare(update.Encode(), new UpdateContext(dot, 0, Member, _run), out byte[] delta, out byte[] result, out _))
        {
            CausalEvent written = _history.NewEvent(dot, default, 0, delta);
            _ = _history.TryDeliver(written);
            _waitingForDisk.Enqueue((written, () => whenDurable(HolderReply.Decode(result))));
        }
    }

    public void Sync(int updates = int.MaxValue)
    {
        while (updates-- > 0 && _waitingForDisk.TryDequeue(out (CausalEvent Event, Action WhenDurable) next))
        {
            Append([next.Event], isGuarded: true);
            next.WhenDurable();
        }
    }

    public void Pull(SimulatedHolder peer, bool asState)
    {
        if (asState)
        {
            peer.Sync();
            _history.Merge(peer._history.Capture());
            Checkpoint();
            _storage.Register(_storage.Last);
        }
        else
        {
            Append([.. peer._history.Log.Events.Except(peer._waitingForDisk.Select(each => each.Event)).ToArray().Where(_history.TryDeliver)], isGuarded: false);
        }
    }

    public void Checkpoint()
    {
        Sync();
        _storage.Write(_history.Checkpoint(), _storage.Last);
        _storage.TrimJournal(_storage.Last);
    }

    public byte[] Capture() => _history.Capture().Store.ToArray();

    public void Restart()
    {
        _waitingForDisk.Clear();
        (_storage, _history) = _medium.Recover(Stream, this, _random);
        (_run, _hasAppended) = (_random.NextBits(), false);
        CompleteRuns.Add(_run);
    }

    public void BackUp() => _backup.CopyFrom(_medium);

    public void Restore()
    {
        WasRestored = true;
        Suffer((medium, _) => medium.CopyFrom(_backup));
    }

    public void Suffer(Action<CausalMedium, SeededRandom> harm)
    {
        _medium.Suffer(harm, _random);
        Spends.Clear();
        CompleteRuns.Clear();
        Restart();
    }

    JournalReplay IJournal.Replay(JournalStreamId stream) => _medium.Disk.Read(stream);

    void IJournal.Append(JournalStreamId stream, JournalSequence first, IReadOnlyList<JournalRecord> records, PersistTicket ticket, IJournalCallback callback)
    {
        _medium.Disk.Write(first, records);
        _medium.Disk.MakeDurable(_medium.Disk.Written);
    }

    void IJournal.DeleteThrough(JournalStreamId stream, JournalSequence through) => _medium.Disk.DeleteThrough(through);

    void IJournalCallback.Durable(PersistTicket ticket)
    {
    }

    void IJournalCallback.Failed(PersistTicket ticket, JournalFault fault) => throw new JournalFaultException(fault);

    private void Append(CausalEvent[] events, bool isGuarded)
    {
        JournalRecord[] records = _storage.RecordsOf(events, isGuarded || !_hasAppended);
        _storage.Append(records, this);
        _storage.Appended(records);
        if (!_hasAppended)
        {
            _hasAppended = true;
            _storage.Register(_storage.Last);
        }
    }
}
