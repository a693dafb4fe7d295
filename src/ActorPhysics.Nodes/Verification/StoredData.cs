using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Verification;

/// <summary>One replica's journal in a copy.</summary>
/// <param name="Source">The file or folder, as the operator named it.</param>
/// <param name="Read">Passes each retained record in order. Returns the damage that ended the reading, or null. It is called more than once.</param>
/// <param name="HasSnapshotStore">Whether the copy includes the replica's snapshots, so that a missing one is lost.</param>
internal sealed record StoredJournal(string Source, JournalStreamId Stream, Func<Action<ReadOnlyMemory<byte>>, string?> Read, bool HasSnapshotStore);

/// <summary>A snapshot, or one group's state in a backup, after its checksums were checked.</summary>
/// <param name="Replica">None in a backup.</param>
/// <param name="Digest">The state's running digest; null if it has none, as on a witness.</param>
internal sealed record VerifiedState(
    string Source, ReplicaId Replica, Coordinate At, GroupIncarnation Incarnation, StateDigest? Digest, string? Damage)
{
    public GroupConfiguration? Configuration { get; private init; }

    /// <summary>The name of its state machine; null if that is not known.</summary>
    public string? Machine { get; init; }

    /// <summary>Reads a snapshot's whole content. Null where that is not the state, as with a checkpoint's manifest.</summary>
    public Func<byte[]>? Content { get; private init; }

    /// <param name="start">The first bytes of the content.</param>
    /// <param name="content">Reads all of it.</param>
    public static VerifiedState OfSnapshot(string source, SnapshotName name, ReadOnlyMemory<byte> header,
        ReadOnlySpan<byte> start, string? damage, Func<byte[]>? content = null)
    {
        GroupConfiguration? configuration = SnapshotHeaderCodec.TryDecode(header, out _, out GroupConfiguration? decoded, out _) ? decoded : null;
        var at = new Coordinate(name.Group, configuration?.Epoch ?? default, name.Position.Epoch, name.Position.Index);
        return new VerifiedState(source, name.Replica, at, configuration?.Incarnation ?? default, ReplicatedStateFormat.Peek(start)?.Digest, damage)
        {
            Configuration = configuration,
            Machine = ReplicatedStateFormat.PeekMachine(start),
            Content = ReplicatedStateFormat.Peek(start) is null ? null : content,
        };
    }
}

/// <summary>The copies to verify. Each host adds what it stores.</summary>
[Experimental("APINTERNAL")]
public sealed class StoredData : IDisposable
{
    private readonly Stack<Action> _closers = new();

    internal List<StoredJournal> Journals { get; } = [];

    internal List<VerifiedState> States { get; } = [];

    /// <summary>Damage that belongs to no single replica.</summary>
    internal List<Contradiction> Damage { get; } = [];

    internal void OnDispose(Action close) => _closers.Push(close);

    /// <summary>A group's replica always has records. A causal replica is not held to that.</summary>
    internal void NoteSnapshotWithoutJournal(string source, JournalStreamId stream)
    {
        if (!CausalSpaceRecord.IsCausal(stream.Group))
        {
            Damage.Add(new Contradiction(null, source, $"{stream.Replica} of {stream.Group} has a snapshot, and its journal is missing."));
        }
    }

    /// <summary>Adds the file if it is a backup.</summary>
    internal bool TryAddBackup(string path)
    {
        using (FileStream file = File.OpenRead(path))
        {
            if (!BackupReader.HasMagic(file))
            {
                return false;
            }
        }

        try
        {
            List<VerifiedState> states = [];
            BackupReader.ReadAll(path, (group, reader) =>
            {
                using var start = new PrefixStream();
                reader.CopySection(start);
                if (ReplicatedStateFormat.Peek(start.ToArray()) is var (at, digest))
                {
                    states.Add(new VerifiedState(path, ReplicaId.None, at, group.Incarnation, digest,
                        Damage: null)
                    { Machine = ReplicatedStateFormat.PeekMachine(start.ToArray()) });
                }
            });
            States.AddRange(states);
        }
        catch (InvalidDataException damage)
        {
            Damage.Add(new Contradiction(null, path, damage.Message));
        }

        return true;
    }

    public void Dispose()
    {
        while (_closers.TryPop(out Action? close))
        {
            close();
        }
    }

    internal static bool IsByzantine(JournalReplay journal) =>
        journal.Records is [var first, ..] && BftCodec.DecodeRecord(first.Payload.Span) is not null;

    private sealed class PrefixStream : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer) => base.Write(buffer[..Math.Min(buffer.Length, ReplicatedStateFormat.PeekBytes - (int)Length)]);
    }
}
