using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Protocol.Causal;

/// <summary>Sends one peer what it lacks, one batch at a time. Each batch follows from the peer's last answer, so any round may be lost.</summary>
internal sealed class SyncSender(CausalHistory history, VersionVector durable, CausalOptions options)
{
    private const int FailuresBeforeImageIsDropped = 100;

    private ulong _origin;
    private ulong[] _direct = [];
    private VersionVector? _candidate;
    private bool _isWaiting;
    private int _failures;
    private MonotonicTime _due;
    private CausalImage? _image;
    private long _transfer;
    private int _offset;

    /// <summary>What the peer last reported as durable.</summary>
    public VersionVector Durable { get; private set; } = new();

    /// <summary>A report whose events are all durable here too, so that whatever the peer wrote before it has arrived.</summary>
    public VersionVector? Settled { get; private set; }

    /// <summary>Whether the last round was answered.</summary>
    public bool IsReachable { get; private set; }

    public SyncRequest? Next(MonotonicTime now, ulong origin, ulong membership)
    {
        if (_isWaiting)
        {
            return null;
        }

        List<CausalEvent> events = [];
        ImagePart? part = null;
        if (IsReachable)
        {
            Dot[] starts = [.. durable.Dots
                .Where(last => !Durable.Covers(last) && (last.Origin == origin || !_direct.Contains(last.Origin)))
                .Select(last => last with { Sequence = Durable[last.Origin] + 1 })];
            if (!starts.All(history.Log.Contains))
            {
                part = NextPart();
            }
            else
            {
                _image = null;
                events = history.Log.Read(starts, durable, options.BatchBytes);
            }
        }

        _isWaiting = events.Count > 0 || part is not null || now >= _due;
        return _isWaiting ? new SyncRequest(origin, membership, IsReachable ? _origin : 0, Durable.Count, events, part) : null;
    }

    /// <param name="ack">Null if the round failed.</param>
    public void Acknowledged(MonotonicTime now, SyncAck? ack)
    {
        (_isWaiting, IsReachable, _due) = (false, ack is not null, now + options.Heartbeat);
        if (ack is null)
        {
            _image = ++_failures < FailuresBeforeImageIsDropped ? _image : null;
            return;
        }

        // A new run may have started from an older disk.
        if (ack.Origin != _origin)
        {
            (Durable, Settled, _candidate) = (new VersionVector(), null, null);
        }

        (_origin, _direct, _failures) = (ack.Origin, ack.Direct, 0);
        Durable.Add(ack.Durable);
        _offset = ack.Transfer == _transfer ? ack.ReceivedBytes : 0;
        if (_image is not null && Durable.Covers(_image.Seen))
        {
            _image = null;
        }
    }

    /// <summary>The peer was heard from: if it counts as unreachable, ask it again at once.</summary>
    public void Wake(MonotonicTime now) => _due = IsReachable ? _due : now;

    /// <summary>Advances <see cref="Settled"/>. Under load the newest report is always ahead, so an older one is kept until it is reached.</summary>
    public void Settle()
    {
        if (_origin != 0 && Settled?.Count != Durable.Count)
        {
            _candidate ??= new VersionVector(Durable.Dots);
            if (durable.Covers(_candidate.Dots))
            {
                (Settled, _candidate) = (_candidate, null);
            }
        }
    }

    private ImagePart? NextPart()
    {
        if (_image is null)
        {
            (_image, _offset) = (history.Capture(), 0);
            _transfer++;
        }

        if (!durable.Covers(_image.Seen))
        {
            return null;
        }

        ReadOnlyMemory<byte> rest = _image.Store[Math.Min(_offset, _image.Store.Length)..];
        return rest.Length > options.BatchBytes
            ? new ImagePart(_transfer, _offset, IsLast: false, new CausalImage([], [], 0, rest[..options.BatchBytes]))
            : new ImagePart(_transfer, _offset, IsLast: true, _image with { Store = rest });
    }
}
