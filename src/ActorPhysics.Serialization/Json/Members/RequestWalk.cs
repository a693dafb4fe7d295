using System.Buffers;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>
/// Takes out of a command or a query what a replica with older code may not know: optional members that are not set, and new names.
/// </summary>
internal sealed class RequestWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
{
    private readonly HashSet<JsonMember> _noted = [];

    /// <summary>Only a replica may do that: a client's type may compute what the machine's type reads.</summary>
    public bool DropsComputed { get; init; }

    /// <summary>The document was walked before. A second note in the same place could not be read.</summary>
    public bool HasNotes { get; init; }

    /// <summary>Whether a member was left out because of its initializer, which may give a reader another value.</summary>
    public bool ReliesOnInitializer { get; private set; }

    protected override bool Enters(JsonMember member, long valueStart) => member.Default is not { } unset || !StartsWith(valueStart, unset);

    protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
    {
        List<byte>? note = null;
        foreach (ref StoredMember stored in members)
        {
            if (stored is not { Member: { } member, OtherName: null })
            {
                continue;
            }

            if (member.IsWriteOnly)
            {
                stored = stored with { IsDropped = DropsComputed };
            }
            else if (member.Default is { } unset && stored.End - stored.ValueStart == unset.Length && StartsWith(stored.ValueStart, unset) && !HasNotes)
            {
                stored = stored with { IsDropped = true };
                ReliesOnInitializer |= !member.IsParameter;
                if (_noted.Add(member))
                {
                    note ??= [];
                    note.AddRange([(byte)(note.Count == 0 ? '{' : ','), .. Label(member.WrittenName), .. unset]);
                }
            }
            else if (member.FormerNames.Length > 0)
            {
                Rename(stored, member.WrittenName);
            }
        }

        if (note is not null)
        {
            Insert(close, DefaultsNote.Of([.. note, (byte)'}']));
        }
    }

    private bool StartsWith(long offset, byte[] text) => new SequenceReader<byte>(Document.Slice(offset)).IsNext(text);
}
