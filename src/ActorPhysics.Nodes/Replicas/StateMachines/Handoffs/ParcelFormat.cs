using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.StateMachines.Parts;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Handoffs;

/// <summary>
/// What travels with the keys, little-endian, framed as in a snapshot (<see cref="ReplicatedStateFormat"/>):
/// <code>
/// parcel := magic "APPARCEL"  u32 version  section(header)  section(sessions)  section(session)*  chunk*  u32 0  parts?
/// </code>
/// Version 2 has parts (see <see cref="StateParts"/>); it is written only when there are some. The header is handoff.proto's <c>ParcelHeader</c>. There is no hash: the seal in the giver's answer covers every byte.
/// </summary>
internal static class ParcelFormat
{
    private const uint Version = 1;
    private const uint VersionWithParts = 2;
    private const int MaxHeaderBytes = 16 * 1024 * 1024;

    private static ReadOnlySpan<byte> Magic => "APPARCEL"u8;

    public static void Write(IParcel parcel, ParcelHeader header, SessionTableCapture sessions, IStateCapture machine, CapturedParts parts)
    {
        using var output = new ParcelOutput(parcel);
        using var buffered = new BufferedStream(output, ChunkWriteStream.ChunkBytes);
        var framed = new HashingWriter(buffered);
        framed.Write(Magic);
        framed.UInt32(parts.IsEmpty ? Version : VersionWithParts);
        framed.Section(header.Encode());
        ReplicatedStateFormat.WriteSessions(sessions, framed, new ArrayBufferWriter<byte>());
        using (var chunks = new ChunkWriteStream(framed))
        {
            machine.WriteTo(chunks);
            chunks.Complete();
        }

        if (!parts.IsEmpty)
        {
            parts.WriteTo(framed);
        }

        buffered.Flush();
    }

    /// <summary>Reads who the parcel is for, and nothing else; false when it is no parcel that this version knows.</summary>
    public static bool TryReadHeader(Stream parcel, [NotNullWhen(true)] out ParcelHeader? header)
    {
        header = null;
        try
        {
            var framed = new HashingReader(parcel);
            return IsParcel(framed, out _) && ParcelHeader.TryDecode(framed.Section(MaxHeaderBytes).Span, out header);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Reads the whole parcel: the sessions, and what the machine and the other parts of the state absorb.</summary>
    /// <exception cref="InvalidDataException">This build cannot make sense of it.</exception>
    public static SessionTable Absorb(Stream parcel, IPartitionedStateMachine machine, StateParts parts)
    {
        var framed = new HashingReader(parcel);
        if (!IsParcel(framed, out uint version))
        {
            throw new InvalidDataException("This is no parcel that this build knows.");
        }

        ReadOnlyMemory<byte> section = framed.Section(MaxHeaderBytes);
        Action<Stream> absorb = machine is IRangeAware aware && ParcelHeader.TryDecode(section.Span, out ParcelHeader? header)
            ? keys => aware.Absorb(keys, header.Range, Math.Max(header.MachineVersion, parts.Version.Current))
            : machine.Absorb;
        SessionTable sessions = ReplicatedStateFormat.ReadSessions(framed);
        AbsorbKeys(framed, absorb);
        if (version == VersionWithParts)
        {
            parts.Absorb(framed);
        }

        return sessions;
    }

    /// <summary>Reads the machine's own section of a parcel.</summary>
    public static void AbsorbKeys(HashingReader framed, Action<Stream> absorb)
    {
        using var chunks = new ChunkReadStream(framed);
        absorb(chunks);
        if (!chunks.AtEnd())
        {
            throw new InvalidDataException("The state machine left a part of the parcel unread.");
        }
    }

    private static bool IsParcel(HashingReader framed, out uint version)
    {
        Span<byte> magic = stackalloc byte[Magic.Length];
        framed.Read(magic);
        version = framed.UInt32();
        return magic.SequenceEqual(Magic) && version is (Version or VersionWithParts);
    }
}
