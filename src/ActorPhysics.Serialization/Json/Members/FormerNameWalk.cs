using System.Buffers;

namespace ActorPhysics.Serialization.Json.Members;

/// <summary>Gives renamed members their former names. Other builds read these bytes, and compare them in votes, seals and digests.</summary>
internal sealed class FormerNameWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
{
    public static ReadOnlySequence<byte> Apply(ReadOnlySequence<byte> document, Layout layout) =>
        layout.HasDeclarations && layout.Form != JsonForm.Refused && !document.IsEmpty ? new FormerNameWalk(document).Run(layout) : document;

    protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
    {
        foreach (StoredMember stored in members)
        {
            if (stored is { Member: { FormerNames.Length: > 0 } member, OtherName: null })
            {
                Rename(stored, member.WrittenName);
            }
        }
    }
}
