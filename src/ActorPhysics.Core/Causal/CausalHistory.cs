using System.Buffers;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Crdts;
using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Causal;

/// <summary>The part of the DAG that a replica has delivered, and the values that follow from it. It holds all ancestors of its events.</summary>
internal sealed class CausalHistory(CrdtStore store)
{
    private List<Dot> _heads = [];

    public CrdtStore Store { get; } = store;

    public VersionVector Seen { get; } = new();

    /// <summary>The latest time of an event.</summary>
    public ulong Time { get; private set; }

    public EventLog Log { get; } = new();

    /// <summary>Events from the journal whose ancestors were lost to disk damage. They wait until a peer supplies those.</summary>
    public List<CausalEvent> Orphans { get; } = [];

    /// <summary>The events that no other one follows.</summary>
    public Dot[] Heads() => [.. _heads];

    public CausalEvent NewEvent(Dot id, NodeId node, ulong time, byte[] delta) =>
        new(id, node, _heads is [var only] && only.Origin == id.Origin ? [] : [.. _heads.Where(head => head.Origin != id.Origin)], time, delta);

    /// <summary>Applies an event if it is new and all its ancestors are applied.</summary>
    public bool TryDeliver(CausalEvent next)
    {
        if (next.Id.Sequence != Seen[next.Id.Origin] + 1 || (next.Parents.Length > 0 && !Seen.Covers(next.Parents)))
        {
            return false;
        }

        Store.Apply(next.Id, next.Delta.Span);
        Seen.Add(next.Id);
        Log.Add(next);
        Time = Math.Max(Time, next.Time);
        _heads.Remove(next.Id with { Sequence = next.Id.Sequence - 1 });
        foreach (Dot parent in next.Parents)
        {
            _heads.Remove(parent);
        }

        _heads.Add(next.Id);
        return true;
    }

    /// <summary>Joins another replica's state with this one. The log does not get the events in it.</summary>
    public void Merge(CausalImage image)
    {
        Store.Merge(image.Store.Span);
        var theirs = new VersionVector(image.Seen);
        _heads = [.. _heads.Where(head => !theirs.Covers(head) || image.Heads.Contains(head)), .. image.Heads.Where(head => !Seen.Covers(head))];
        Seen.Add(image.Seen);
        Time = Math.Max(Time, image.Time);
    }

    /// <summary>Drops the events that no member needs, and lets the store compact their metadata.</summary>
    public void Trim(StabilityCertificate certificate, int keepBytes)
    {
        Log.Shrink(keepBytes, certificate.Stable);
        Store.Trim(origin => certificate.Stable[origin]);
    }

    public CausalImage Capture()
    {
        var bytes = new ArrayBufferWriter<byte>();
        Store.Capture(bytes);
        return new CausalImage([.. Seen.Dots], Heads(), Time, bytes.WrittenMemory);
    }

    public CausalCheckpoint Checkpoint() => new(Capture(), [.. Log.Events], [.. Orphans]);

    /// <summary>Call on an empty history.</summary>
    public void Restore(CausalCheckpoint checkpoint)
    {
        Merge(checkpoint.Image);
        Orphans.AddRange(checkpoint.Orphans);
        foreach (CausalEvent retained in checkpoint.Log)
        {
            Log.Add(retained);
        }
    }

    /// <summary>Takes events from the journal. The checkpoint may hold them already.</summary>
    public void Replay(IEnumerable<CausalEvent> events) => Orphans.AddRange(events.Where(next => !Seen.Covers(next.Id) && !TryDeliver(next)));
}
