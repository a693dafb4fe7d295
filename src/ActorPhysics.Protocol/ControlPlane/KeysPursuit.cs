using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Ownership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// Brings what a group owns in line with the map after it began anew from a survivor that lacked the last entries. Keys that it had given away, and takes for its
/// own again, it hands out once more, to nobody: their owner has them. A parcel whose taker has long had it is released.
/// </summary>
internal sealed class KeysPursuit(ControlDesk desk)
{
    // The config group's own handoffs are numbered from 1 on; these have a number for each version of the map from here on, once in each group.
    private const ulong FirstWithoutTaker = 1UL << 63;

    public void Mend(GroupRecord group)
    {
        if (!group.BeganAnew || group.Stage != GroupStage.Serving || desk.SightOf(group.Group) is not { Report.Keys: { } keys } sight)
        {
            return;
        }

        if (!keys.Outgoing.IsNone && IsOver(keys.Outgoing))
        {
            desk.Order(sight.Leader, new ReleaseOrder(group.Group, keys.Outgoing));
            return;
        }

        if (keys.Outgoing.IsNone && keys.Incoming.IsNone && Excess(group, keys) is var (excess, owner))
        {
            var version = new ShardMapVersion(keys.Version.Value + 1);
            SpaceId space = group.Charter.Keys!.Space;
            var handoff = new Handoff(
                new HandoffId(FirstWithoutTaker + version.Value), space, IsMerge: false, owner.Id, owner.Id, group.Group, owner.Group, excess, version, HandoffStage.Freezing, Freeze: null);
            desk.Order(sight.Leader, new HandOutOrder(handoff, sight.Report.Configuration.Epoch, desk.State.Groups[owner.Group].Charter.Incarnation));
        }
    }

    /// <summary>Whether nobody will ever ask for the parcel again. A state that is behind knows nothing of newer handoffs, whose parcels are still needed.</summary>
    private bool IsOver(HandoffId handoff) =>
        handoff.Value >= FirstWithoutTaker || (handoff.CompareTo(desk.State.LastHandoff) <= 0 && !desk.State.Handoffs.ContainsKey(handoff));

    /// <summary>One end of what the group owns that the map gives to somebody else, with the shard that begins there; null when there is none.</summary>
    private (KeyRange Excess, Shard Owner)? Excess(GroupRecord group, KeysReport keys)
    {
        if (keys.Range is not { } owned || desk.State.Find(group.Charter.Keys!.Space)?.Map is not { } map)
        {
            return null;
        }

        KeyRange? mapped = map.Shards.Where(shard => shard.Group == group.Group).Select(shard => (KeyRange?)shard.Range).FirstOrDefault();
        Handoff? running = desk.State.HandoffOf(group.Group) is { Stage: > HandoffStage.Freezing } handoff ? handoff : null;
        if (keys.Version >= map.Version || (running is null ? mapped : RangeBefore(running, group.Group, keys, mapped)) is not { } due)
        {
            return null;
        }

        KeyRange? above = due.To is { } to && (owned.To is not { } last || to < last) ? KeyRange.TryCreate(to, owned.To) : null;
        KeyRange? below = due.From is { } from && (owned.From is not { } first || first < from) ? KeyRange.TryCreate(owned.From, from) : null;
        return (above ?? below) is { } excess && map.Shards.FirstOrDefault(other => other.Range.Intersect(excess) is not null) is { } owner
            ? (excess, owner.Group == group.Group ? owner with { Group = running!.Giver } : owner)
            : null;
    }

    /// <summary>
    /// What a group must own to do its part of a handoff, since keys move only at the end of a range. Null if it cannot have forgotten an earlier
    /// handoff, or if its own copy of the keys may be the last one.
    /// </summary>
    private KeyRange? RangeBefore(Handoff handoff, GroupId group, KeysReport keys, KeyRange? mapped)
    {
        if (keys.Version.Value + 1 >= handoff.Version.Value)
        {
            return null;
        }

        if (handoff.Stage == HandoffStage.Carrying)
        {
            return mapped;
        }

        if (group == handoff.Giver)
        {
            return mapped?.TryJoin(handoff.Range) ?? handoff.Range;
        }

        bool hasParcel = desk.SightOf(handoff.Giver)?.Report.Keys?.Outgoing == handoff.Id;
        return hasParcel && mapped is { } whole && whole.TryCutOff(handoff.Range, out KeyRange? rest) ? rest : null;
    }
}
