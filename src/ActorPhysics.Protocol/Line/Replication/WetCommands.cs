using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Log;

namespace ActorPhysics.Protocol.Line.Replication;

/// <summary>The leader's commands that are not committed yet, by their cost, number and age: what bounds its memory, and the wait of who is admitted, while they come faster than a quorum takes them.</summary>
internal sealed class WetCommands
{
    private readonly Queue<WetEntry> _entries = new();

    public long Bytes { get; private set; }

    public long Commands { get; private set; }

    /// <param name="BytesThrough">What was wet when it came, itself included: a quorum had to take all of it first.</param>
    private readonly record struct WetEntry(LogIndex Index, int Bytes, int Commands, MonotonicTime Since, long BytesThrough);

    public void Add(CommandEntry entry, MonotonicTime now)
    {
        Bytes += entry.SizeBytes;
        Commands += entry.CommandCount;
        _entries.Enqueue(new WetEntry(entry.Position.Index, entry.SizeBytes, entry.CommandCount, now, Bytes));
    }

    /// <summary>
    /// How long who comes now will wait, if the quorum goes on as it did for the oldest that waits. The age of the oldest alone would tell of an overload
    /// too late: at ten times the capacity, ten times as much has been admitted by then.
    /// </summary>
    /// <param name="waiting">Bytes that come before and are not wet yet.</param>
    /// <param name="together">So many bytes are taken at once: a quorum that is slow to answer is not a busy one.</param>
    public TimeSpan ExpectedWait(MonotonicTime now, long waiting, int together) =>
        Bytes + waiting > together && _entries.TryPeek(out WetEntry oldest)
            ? now.Since(oldest.Since) * ((double)(Bytes + waiting) / Math.Max(oldest.BytesThrough, together))
            : TimeSpan.Zero;

    public void CommitThrough(LogIndex frontier)
    {
        while (_entries.TryPeek(out WetEntry oldest) && oldest.Index <= frontier)
        {
            _entries.Dequeue();
            Bytes -= oldest.Bytes;
            Commands -= oldest.Commands;
        }
    }

    public WetCommands Fork()
    {
        var fork = new WetCommands { Bytes = Bytes, Commands = Commands };
        foreach (WetEntry entry in _entries)
        {
            fork._entries.Enqueue(entry);
        }

        return fork;
    }

    /// <summary>Without the ages: they matter once more waits than goes together, and no search writes so much.</summary>
    public void DigestTo(FingerprintBuilder digest)
    {
        digest.Add(_entries.Count);
        foreach (WetEntry entry in _entries)
        {
            digest.Add(entry.Index);
            digest.Add(entry.Bytes);
            digest.Add(entry.Commands);
        }
    }
}
