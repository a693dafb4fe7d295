using ActorPhysics.Client;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ArchiveOwner = ActorPhysics.Wire.Protos.ArchiveOwner;
using ArchiveWriter = ActorPhysics.Wire.Protos.ArchiveWriter;
using RivalNote = ActorPhysics.Wire.Protos.RivalNote;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>
/// An archiver's dealings with other clusters that want its archive. They cannot reach each other, so the one that does not write leaves notes in the
/// store. Only the archiver's loop calls it. See docs/design/archive.md.
/// </summary>
internal sealed class ArchiveClaim(ClientOptions client, ArchiveObjects archive, ArchiveWriter self, TimeSpan interval)
{
    private const int RoundsPerRefusal = 5;
    private const int RoundsPerAlarm = 10;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxAnswerTime = TimeSpan.FromSeconds(4);

    private string? _refusal;
    private long _refusedAt;
    private string? _rival;
    private long _rivalSeenAt;
    private ulong _lastNonce;
    private bool _hasAsked;

    /// <summary>Null unless a second cluster has lately been refused.</summary>
    public string? Alarm => _rival is not null && client.Clock.GetElapsedTime(_rivalSeenAt) < RoundsPerAlarm * interval
        ? $"A second cluster ({_rival}), which shares this one's past as a copy of the disks does, tries to write to the archive. "
            + "Only this one is backed up. Stop the copy, or give it another Archive."
        : null;

    /// <summary>Takes an empty archive for a cluster.</summary>
    /// <exception cref="InvalidDataException">The archive is that of a cluster with another founding.</exception>
    public async Task RequireOwnerAsync(ArchiveOwner own)
    {
        ArchiveOwner owner = await archive.FindOwnerAsync().ConfigureAwait(false) ?? await TakeUnownedAsync(own).ConfigureAwait(false);
        if (owner.Equals(own))
        {
            return;
        }

        string whose = $"another cluster with the id '{owner.Cluster}', or to this one before it lost its disks";
        if (owner.Cluster != own.Cluster)
        {
            whose = $"the cluster '{owner.Cluster}'";
        }
        else if (owner.Incarnation != own.Incarnation)
        {
            // A copy of one node's disk becomes a cluster by a forced recovery.
            whose = $"'{owner.Cluster}' as it was before a forced recovery, or to another cluster of that id";
            await LeaveNoteAsync(isRefused: true).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        throw new InvalidDataException(
            $"The archive belongs to {whose}. Nothing is backed up to it. Set an empty one, also after a restore. "
            + "If this cluster should have the archive's data, restore from it first.");
    }

    /// <summary>
    /// A copy of an idle cluster has all that the archive has. So a cluster that starts in another place first gives the last writer a round in which
    /// to store a point.
    /// </summary>
    /// <returns>Whether it has waited.</returns>
    public async Task<bool> AskForTurnAsync(ArchiveTail tail, CancellationToken cancellation)
    {
        if (_hasAsked || tail.Bases.IsEmpty || tail.LastWhole is not { } last || last.Writer?.Place == self.Place)
        {
            return false;
        }

        await LeaveNoteAsync(isRefused: false).ConfigureAwait(false);
        long began = client.Clock.GetTimestamp();
        TimeSpan patience = interval + (4 * interval < MaxAnswerTime ? 4 * interval : MaxAnswerTime);
        while (client.Clock.GetElapsedTime(began) < patience && !await archive.HasPointAsync(tail.Number + 1).ConfigureAwait(false))
        {
            await client.Runtime.DelayAsync(PollInterval, client.Clock, cancellation).ConfigureAwait(false);
        }

        _hasAsked = true;
        return true;
    }

    /// <summary>Stops this archiver for some rounds, because its cluster does not continue the last point.</summary>
    /// <returns>What to throw.</returns>
    public async Task<InvalidDataException> RefuseAsync(RestorePoint last)
    {
        string writer = last.Writer is { } known ? $" ({known.Name})" : "";
        _refusedAt = client.Clock.GetTimestamp();
        _refusal = $"The archive has a history that this cluster lacks: a second cluster{writer} has written it, and one of the two was made from a "
            + "copy of the disks, or older disks were put back. This cluster is not backed up. Give it another Archive, or, if its data is "
            + "the right one, run 'actorphysics archive ADDRESS --take-over'.";
        await LeaveNoteAsync(isRefused: true).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new InvalidDataException(_refusal);
    }

    /// <exception cref="InvalidDataException">This archiver was refused a short while ago. The archive's writer is told.</exception>
    public async Task RequireUnrefusedAsync()
    {
        if (_refusal is not null && client.Clock.GetElapsedTime(_refusedAt) < RoundsPerRefusal * interval)
        {
            await LeaveNoteAsync(isRefused: true).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new InvalidDataException(_refusal);
        }
    }

    /// <summary>Reads and removes the note of another cluster, and returns whether that one waits for a point.</summary>
    /// <param name="isStale">Whether a note may be from before this archiver's turn. A rival that still runs leaves another.</param>
    public async Task<bool> TakeNoteAsync(bool isStale)
    {
        if (await archive.FindWholeAsync(ArchiveNames.Rival, RivalNote.Parser).ConfigureAwait(false) is not { } note)
        {
            return false;
        }

        // A bucket that forbids deletes still takes backups.
        await archive.DeleteAsync(ArchiveNames.Rival).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        bool isNew = note.Nonce != _lastNonce;
        _lastNonce = note.Nonce;
        if (isNew && note.Refused && !isStale)
        {
            _rival = note.Name;
            _rivalSeenAt = client.Clock.GetTimestamp();
        }

        // The note of a refused cluster may have kept a third one from asking.
        return isNew;
    }

    /// <summary>An archive that has lost the name of its owner is still that of the cluster whose points it holds.</summary>
    private async Task<ArchiveOwner> TakeUnownedAsync(ArchiveOwner own)
    {
        ArchiveTail tail = await ArchiveTail.ReadAsync(archive).ConfigureAwait(false);
        if (tail.LastWhole is { } last && ArchiveOwners.Of(last.Manifest) is var writer && ArchiveOwners.Differ(writer, own))
        {
            return writer;
        }

        try
        {
            return await archive.CreateOrReadAsync(ArchiveNames.Owner, own, ArchiveOwner.Parser).ConfigureAwait(false);
        }
        catch (InvalidDataException) when (tail.LastWhole is not null)
        {
            // The object is damaged, and the points say what it held.
            await archive.DeleteAsync(ArchiveNames.Owner).ConfigureAwait(false);
            return await archive.CreateOrReadAsync(ArchiveNames.Owner, own, ArchiveOwner.Parser).ConfigureAwait(false);
        }
    }

    private async Task LeaveNoteAsync(bool isRefused)
    {
        var note = new RivalNote { Name = self.Name, Refused = isRefused, Nonce = client.Runtime.NextId() };
        await archive.TryCreateAsync(ArchiveNames.Rival, note).ConfigureAwait(false);
    }
}
