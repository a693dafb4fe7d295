using System.Buffers;
using ActorPhysics.Wire.Machines.Json.Members;

namespace ActorPhysics.Entities.Types;

/// <summary>Cuts computed properties out of a state. Stored, one that reads the clock would turn reads into writes, and one that is deleted would look like lost data.</summary>
internal sealed class ComputedMemberWalk(ReadOnlySequence<byte> document) : MemberWalk(document)
{
    public static bool IsNeededFor(Layout state) => state.Reach.Any(layout => layout.Members.Any(member => IsComputed(layout, member)));

    protected override void OnObject(Layout layout, Span<StoredMember> members, long close)
    {
        foreach (ref StoredMember stored in members)
        {
            stored = stored with { IsDropped = stored.Member is { } member && IsComputed(layout, member) };
        }
    }

    private static bool IsComputed(Layout layout, Member member) => member.IsWriteOnly && !layout.WithFields.Members.Any(field => field.IsRead && field.Name == member.Name);
}
