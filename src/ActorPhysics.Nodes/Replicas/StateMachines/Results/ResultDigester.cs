using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Results;

/// <summary>
/// Builds the <see cref="EntryDigest"/> of the entry that is being applied. It takes in only what the machine decides. The runtime's own texts and answers may
/// change between releases.
/// </summary>
/// <param name="names">Null unless results are JSON with objects.</param>
internal sealed class ResultDigester(JsonMemberNames? names)
{
    private const int ShortTextBytes = 256;

    private readonly MemberHashes? _members = names is null ? null : new MemberHashes(names);
    private ulong _outcomes;
    private ulong _effects;
    private ulong _results;
    private bool _hasOutcomes;

    /// <summary>An operator has accepted whatever this entry results in.</summary>
    public bool IsAccepted { get; private set; }

    /// <summary>The machine objected to a part that it had voted for, so the part cannot commit whole.</summary>
    public bool HasBrokenPromise { get; set; }

    public void Begin(bool isAccepted)
    {
        HasBrokenPromise = false;
        (_outcomes, _effects, _results, _hasOutcomes, IsAccepted) = (0, 0, 0, false, isAccepted);
        _members?.Clear();
    }

    public void AddOutcome(CommandStatus status, bool isRepeated) => AddOutcome((byte)status, isRepeated ? (byte)1 : (byte)0);

    /// <param name="objection">Why the part of a transaction cannot commit; null if it can.</param>
    public void AddVote(Protocol.Transactions.AbortReason? objection, ReadOnlySpan<ReadOnlyMemory<byte>> results)
    {
        AddOutcome((byte)objection.GetValueOrDefault(), objection is null ? (byte)2 : (byte)3);
        foreach (ReadOnlyMemory<byte> result in results)
        {
            AddResult(result.Span);
        }
    }

    public void AddResult(ReadOnlySpan<byte> result)
    {
        _results = XxHash3.HashToUInt64(result, (long)_results);
        _members?.Add(result);
    }

    public void AddEffects(IReadOnlyList<EmittedEffect> effects)
    {
        for (int i = 0; i < effects.Count; i++)
        {
            AddEffectText(effects[i].Destination);
            AddEffectText(effects[i].OrderingKey);
            _effects = XxHash3.HashToUInt64(effects[i].Payload.Span, (long)_effects);
        }
    }

    /// <summary>Null if the entry had no command for the machine.</summary>
    public byte[]? Finish(LogIndex entry) => _hasOutcomes ? EntryDigest.Encode(entry, _outcomes, _effects, _results, _members) : null;

    /// <summary>Whether a result differs from that of another build only by members that this build has added.</summary>
    public bool IsExtensionOf(ReadOnlySpan<byte> result, ReadOnlySpan<byte> earlier) =>
        names is not null && new EntryDigest(DigestOf(result, names)).SharedMembersAgree(new EntryDigest(DigestOf(earlier, names)));

    private static byte[] DigestOf(ReadOnlySpan<byte> result, JsonMemberNames names)
    {
        var members = new MemberHashes(names);
        members.Add(result);
        return EntryDigest.Encode(LogIndex.Zero, outcomes: 0, effects: 0, results: 0, members);
    }

    private void AddOutcome(byte value, byte kind) => (_outcomes, _hasOutcomes) = (XxHash3.HashToUInt64([value, kind], (long)_outcomes), true);

    private void AddEffectText(string text)
    {
        int most = Encoding.UTF8.GetMaxByteCount(text.Length);
        Span<byte> bytes = most <= ShortTextBytes ? stackalloc byte[ShortTextBytes] : new byte[most];
        _effects = XxHash3.HashToUInt64(bytes[..Encoding.UTF8.GetBytes(text, bytes)], (long)_effects);
    }
}
