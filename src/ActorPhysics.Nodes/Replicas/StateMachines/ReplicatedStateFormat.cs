using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Serialization.Snapshots;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>
/// A replicated state on a stream, little-endian:
/// <code>
/// state    := magic "APSTATE\0"  u32 version  section(header)  section(sessions)  section(session)*  machine  keys?  parts?  u64 state hash
/// machine  := chunk*  u32 0
/// keys     := section(ownership)  outgoing parcel: chunk*  u32 0  incoming parcel, as far as it has come: chunk*  u32 0
/// snapshot := state  section(configuration  mark?)  u64 hash of that section, seeded with the state hash
/// header   := u64 group, config epoch, leader epoch, index, digest  u32 machine version  machine name in UTF-8
/// section, chunk := u32 length  bytes
/// </code>
/// Version 1 has neither keys nor parts; it is written for groups outside of any space. Version 2 has keys. Version 3 has parts (see <see cref="StateParts"/>)
/// and says before them, in an u32, whether there are keys; it is written only when a part is not empty. The machine's bytes are framed in chunks, so that
/// neither a machine that reads too far nor one that stops too early goes unnoticed. In a checkpoint the machine and the parcels have no
/// chunks: they are in its other files. The mark is a <see cref="StrictMark"/>.
/// </summary>
internal static class ReplicatedStateFormat
{
    /// <summary>How much <see cref="Peek"/> and <see cref="PeekMachine"/> need at most.</summary>
    public const int PeekBytes = NameOffset + 64;

    // Magic, version, the header's length and its fixed part.
    private const int NameOffset = 16 + HeaderFixedBytes;
    private const uint Version = 1;
    private const uint VersionWithKeys = 2;
    private const uint VersionWithParts = 3;
    private const int HeaderFixedBytes = (5 * sizeof(ulong)) + sizeof(uint);
    private const int MaxHeaderBytes = 4096;
    private const int MaxSessionBytes = 1 << 30;
    private const int MaxConfigurationBytes = 16 * 1024 * 1024;
    private const int MaxOwnershipBytes = 16 * 1024 * 1024;

    private static ReadOnlySpan<byte> Magic => "APSTATE\0"u8;

    internal static StateHash Write(ReplicatedStateCapture capture, Stream output, bool isCheckpoint = false)
    {
        var hashed = new HashingWriter(output);
        hashed.Write(Magic);
        hashed.UInt32(!capture.Parts.IsEmpty ? VersionWithParts : capture.Keys is null ? Version : VersionWithKeys);

        var part = new ArrayBufferWriter<byte>();
        WriteHeader(capture, part);
        hashed.Section(part.WrittenSpan);
        WriteSessions(capture.Sessions, hashed, part);
        WriteStored(capture.WriteMachineTo);
        if (!capture.Parts.IsEmpty)
        {
            hashed.UInt32(capture.Keys is null ? 0U : 1U);
        }

        if (capture.Keys is { } keys)
        {
            hashed.Section(KeyOwnershipCodec.Encode(keys.Ownership));
            WriteStored(keys.Outgoing.WriteTo);
            WriteStored(keys.Incoming.WriteTo);
        }

        if (!capture.Parts.IsEmpty)
        {
            capture.Parts.WriteTo(hashed);
        }

        ulong stateHash = hashed.WriteHash();
        hashed.Restart(stateHash);
        hashed.Section(capture.IsStrict ? [.. capture.Configuration.Span, .. capture.Definition.Verifier.Mark.ToBytes()] : capture.Configuration.Span);
        hashed.WriteHash();
        return new StateHash(stateHash);

        void WriteStored(Action<Stream> write) => ChunkWriteStream.WriteAll(hashed, isCheckpoint ? static _ => { } : write);
    }

    public static bool IsCheckpoint(ReadOnlySpan<byte> head) => CheckpointManifest.HasMagic(head);

    /// <param name="mark">For a snapshot whose mark is kept outside of it.</param>
    internal static ReplicatedState Read(
        StateMachineDefinition definition, Stream snapshot, out ReadOnlyMemory<byte> configuration, Checkpoint? checkpoint = null, StrictMark? mark = null)
    {
        var hashed = new HashingReader(snapshot);
        Span<byte> magic = stackalloc byte[Magic.Length];
        hashed.Read(magic);
        Refuse(!magic.SequenceEqual(Magic), "This is no snapshot of a replicated state.");
        uint version = hashed.UInt32();
        Refuse(version is < Version or > VersionWithParts, $"Snapshot format {version} is unknown; this build knows {Version} to {VersionWithParts}.");

        ReadHeader(definition, hashed.Section(MaxHeaderBytes).Span, out Coordinate applied, out StateDigest digest);
        SessionTable sessions = ReadSessions(hashed);
        using CaptureScope scope = definition.Verifier.Enter();
        IReplicatedStateMachine machine = definition.CreateOnDisk(applied.Group, checkpoint) ?? definition.Create();
        try
        {
            UnreadMembers unread = scope.Unread = new UnreadMembers(definition.Name, definition.DroppedMembers);
            ReadMachine(definition, checkpoint is null ? machine : null, hashed);
            var parts = StateParts.OfNewGroup();
            bool hasKeys = version == VersionWithParts ? hashed.UInt32() != 0 : version == VersionWithKeys;
            KeyDesk? keys = hasKeys ? ReadKeys(definition, machine, parts, hashed) : null;
            if (version == VersionWithParts)
            {
                parts.Restore(hashed);
            }

            ulong stateHash = hashed.CheckHash("state");
            hashed.Restart(stateHash);
            configuration = hashed.Section(MaxConfigurationBytes).ToArray();
            hashed.CheckHash("configuration");
            mark = StrictMark.TakeFrom(ref configuration) ?? mark;
            string? loss = unread.Loss(mark ?? StrictMark.OfUnknownWriter, output =>
        {
            using CaptureScope again = definition.Verifier.Enter();
            using IStateCapture capture = machine.Capture();
            capture.WriteTo(output);
        });
            if (loss is not null && mark is not null)
            {
                string reason = $"State machine '{definition.Name}' would lose data of its snapshot. {loss}";
                throw new InvalidDataException(reason, new UnreadMemberException(reason));
            }

            string?[] warnings =
            [
                scope.Warning,
                loss is null ? null : $"is of an earlier release, so it opens although state machine '{definition.Name}' does not read all of it. {loss}",
                unread.Dropped is { } dropped ? $"was read without {dropped}, as snapshots.drop-members says" : null,
            ];
            string warning = string.Join("; it ", warnings.OfType<string>());
            return new ReplicatedState(definition, machine, sessions, applied, digest, keys, parts) { RestoreWarning = warning.Length > 0 ? warning : null, Unread = loss };
        }
        catch
        {
            definition.DatabaseOf(machine)?.Dispose();
            throw;
        }
    }

    /// <summary>Writes a table in sections, as <see cref="ReadSessions"/> reads it.</summary>
    /// <param name="part">Room for one session at a time.</param>
    internal static void WriteSessions(SessionTableCapture sessions, HashingWriter output, ArrayBufferWriter<byte> part)
    {
        part.ResetWrittenCount();
        sessions.WriteHeader(part);
        output.Section(part.WrittenSpan);
        for (int i = 0; i < sessions.Count; i++)
        {
            part.ResetWrittenCount();
            sessions.WriteSession(i, part);
            output.Section(part.WrittenSpan);
        }
    }

    private static void WriteHeader(ReplicatedStateCapture capture, ArrayBufferWriter<byte> output)
    {
        Span<byte> header = output.GetSpan(HeaderFixedBytes);
        Coordinate at = capture.Applied;
        BinaryPrimitives.WriteUInt64LittleEndian(header, at.Group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[8..], at.ConfigEpoch.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[16..], at.LeaderEpoch.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[24..], at.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[32..], capture.Digest.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(header[40..], (uint)capture.Definition.Version);
        output.Advance(HeaderFixedBytes);
        output.Write(Encoding.UTF8.GetBytes(capture.Definition.Name));
    }

    /// <summary>The position and digest at the start of a state, unchecked; null if the bytes start none.</summary>
    internal static (Coordinate Applied, StateDigest Digest)? Peek(ReadOnlySpan<byte> start) =>
        start.Length >= NameOffset && start.StartsWith(Magic) ? PositionIn(start[(NameOffset - HeaderFixedBytes)..]) : null;

    /// <summary>The machine's name at the start of a state, unchecked; null if the bytes hold none.</summary>
    internal static string? PeekMachine(ReadOnlySpan<byte> start) =>
        Peek(start) is not null && 16L + BinaryPrimitives.ReadUInt32LittleEndian(start[12..]) is >= NameOffset and var end && end <= start.Length
            ? Encoding.UTF8.GetString(start[NameOffset..(int)end])
            : null;

    private static (Coordinate Applied, StateDigest Digest) PositionIn(ReadOnlySpan<byte> header) => (
        new Coordinate(
            new GroupId(BinaryPrimitives.ReadUInt64LittleEndian(header)),
            new ConfigEpoch(BinaryPrimitives.ReadUInt64LittleEndian(header[8..])),
            new LeaderEpoch(BinaryPrimitives.ReadUInt64LittleEndian(header[16..])),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(header[24..]))),
        new StateDigest(BinaryPrimitives.ReadUInt64LittleEndian(header[32..])));

    private static void ReadHeader(StateMachineDefinition definition, ReadOnlySpan<byte> header, out Coordinate applied, out StateDigest digest)
    {
        Refuse(header.Length <= HeaderFixedBytes, "The snapshot's header is too short.");
        (applied, digest) = PositionIn(header);
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(header[40..]);
        string name = Encoding.UTF8.GetString(header[HeaderFixedBytes..]);
        Refuse(name != definition.Name, $"The snapshot is of state machine '{name}', not of '{definition.Name}'.");
        if (version > definition.Version)
        {
            string reason = $"The snapshot is of version {version} of '{name}'; this build knows {definition.Version}.";
            throw new InvalidDataException(reason, new LaterVersionException(reason));
        }
    }

    internal static SessionTable ReadSessions(HashingReader hashed)
    {
        if (!SessionTableFormat.TryReadHeader(hashed.Section(MaxHeaderBytes).Span, out SessionTable? sessions, out int count, out string? refusal))
        {
            throw new InvalidDataException(refusal);
        }

        for (int i = 0; i < count; i++)
        {
            if (!SessionTableFormat.TryReadSession(sessions, hashed.Section(MaxSessionBytes).Span, out refusal))
            {
                throw new InvalidDataException(refusal);
            }
        }

        return sessions;
    }

    /// <param name="machine">Null if it has its state from a checkpoint.</param>
    private static void ReadMachine(StateMachineDefinition definition, IReplicatedStateMachine? machine, HashingReader hashed)
    {
        using var chunks = new ChunkReadStream(hashed);
        try
        {
            machine?.Restore(chunks);
        }
        catch (Exception fault) when (fault is not (IOException or InvalidDataException or OutOfMemoryException))
        {
            throw new InvalidDataException($"State machine '{definition.Name}' cannot restore the snapshot: {fault.Message}", fault);
        }

        Refuse(!chunks.AtEnd(), $"State machine '{definition.Name}' left a part of the snapshot unread.");
    }

    private static KeyDesk ReadKeys(StateMachineDefinition definition, IReplicatedStateMachine machine, StateParts parts, HashingReader hashed)
    {
        if (!KeyOwnershipCodec.TryDecode(hashed.Section(MaxOwnershipBytes).Span, out KeyOwnership? ownership, out string? refusal))
        {
            throw new InvalidDataException(refusal);
        }

        var keys = new KeyDesk(definition, machine, parts, ownership);
        ReadParcel(hashed, keys.Outgoing);
        ReadParcel(hashed, keys.Incoming);
        Refuse(ownership.Outgoing is { } handoff ? keys.Outgoing.Seal != handoff.Seal : keys.Outgoing.LengthBytes > 0, "The snapshot's outgoing parcel is not what was sealed.");
        Refuse(keys.Incoming.LengthBytes != (ownership.Incoming?.ReceivedBytes ?? 0), "The snapshot's incoming parcel has another length.");
        return keys;
    }

    private static void ReadParcel(HashingReader hashed, IParcel parcel)
    {
        using var chunks = new ChunkReadStream(hashed);
        using var output = new ParcelOutput(parcel);
        chunks.CopyTo(output, ChunkWriteStream.ChunkBytes);
    }

    private static void Refuse(bool condition, string reason)
    {
        if (condition)
        {
            throw new InvalidDataException(reason);
        }
    }
}
