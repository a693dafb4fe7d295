using System.Buffers.Binary;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Results;

/// <summary>What the commands of one entry resulted in, in the layout that commands.proto gives. See docs/design/deployments.md.</summary>
internal readonly ref struct EntryDigest(ReadOnlySpan<byte> bytes)
{
    private const int OutcomesAt = 8;
    private const int EffectsAt = 12;
    private const int ResultsAt = 16;
    private const int TypeAt = 20;
    private const int MembersAt = 24;
    private const int MemberBytes = 8;

    private readonly ReadOnlySpan<byte> _bytes = bytes;

    /// <summary>Zero if the bytes are no digest.</summary>
    public LogIndex Entry => _bytes.Length < MembersAt ? LogIndex.Zero : new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(_bytes));

    public static byte[] Encode(LogIndex entry, ulong outcomes, ulong effects, ulong results, MemberHashes? members)
    {
        byte[] bytes = new byte[MembersAt + (MemberBytes * (members?.Count ?? 0))];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, entry.Value);
        Write(OutcomesAt, outcomes);
        Write(EffectsAt, effects);
        Write(ResultsAt, results);
        Write(TypeAt, members?.TypeFingerprint ?? 0);
        for (int i = 0; i < members?.Count; i++)
        {
            Write(MembersAt + (MemberBytes * i), members[i].Path);
            Write(MembersAt + (MemberBytes * i) + sizeof(uint), members[i].Hash);
        }

        return bytes;

        void Write(int at, ulong value) => BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(at), (uint)value);
    }

    /// <summary>What differs, in words; null if nothing does. Results of different JSON types are compared by the members that both have.</summary>
    public string? DifferenceFrom(EntryDigest other)
    {
        bool isOtherType = At(TypeAt) != other.At(TypeAt) && At(TypeAt) != 0 && other.At(TypeAt) != 0;
        bool resultsDiffer = At(OutcomesAt) != other.At(OutcomesAt) || (At(ResultsAt) != other.At(ResultsAt) && !(isOtherType && SharedMembersAgree(other)));
        return (resultsDiffer, At(EffectsAt) != other.At(EffectsAt)) switch
        {
            (true, true) => "results and effects",
            (true, false) => "results",
            (false, true) => "effects",
            _ => null,
        };
    }

    /// <summary>Whether the statuses of the commands and the votes of the transactions are the same.</summary>
    public bool HasOutcomesOf(EntryDigest other) => At(OutcomesAt) == other.At(OutcomesAt);

    /// <summary>Whether each member that both have holds the same values.</summary>
    public bool SharedMembersAgree(EntryDigest other)
    {
        for (int own = MembersAt; own + MemberBytes <= _bytes.Length; own += MemberBytes)
        {
            for (int theirs = MembersAt; theirs + MemberBytes <= other._bytes.Length; theirs += MemberBytes)
            {
                if (At(own) == other.At(theirs) && At(own + sizeof(uint)) != other.At(theirs + sizeof(uint)))
                {
                    return false;
                }
            }
        }

        return true;
    }

    private uint At(int offset) => BinaryPrimitives.ReadUInt32LittleEndian(_bytes[offset..]);
}
