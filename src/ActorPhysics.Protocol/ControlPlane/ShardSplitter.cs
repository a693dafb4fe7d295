using System.Numerics;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// Splits the shards of hash spaces as their data and the cluster grow, one at a time and only while all is well. See docs/design/space-runtime.md.
/// </summary>
internal sealed class ShardSplitter(ControlDesk desk)
{
    private static readonly UInt128 AllHashPoints = UInt128.One << 64;

    private int _calmPeriods;

    // The split that was proposed last, and the last handoff before it.
    private (SplitShard Command, HandoffId After, ShardMapVersion Map)? _proposed;

    private SplitPolicy Policy => desk.Policy.Splits;

    private IEnumerable<SpaceRecord> Spaces => Policy.Spaces.Select(name => desk.State.Spaces.GetValueOrDefault(name)).OfType<SpaceRecord>();

    private IEnumerable<NodeRecord> PresentNodes => desk.State.Nodes.Values.Where(node => node is { AbsentSince: null, IsRemoved: false });

    public void Clear()
    {
        _calmPeriods = 0;
        _proposed = null;
    }

    /// <summary>Call once in each planning period.</summary>
    public void Pursue()
    {
        if (Policy.Spaces.IsEmpty)
        {
            return;
        }

        _calmPeriods = IsCalm() ? Math.Min(_calmPeriods + 1, Policy.CalmPeriods) : 0;
        if (!desk.State.Handoffs.Values.All(WaitsForDisk) || !desk.State.InMotion.IsEmpty)
        {
            return;
        }

        if (WasGivenUp())
        {
            Clear();
        }

        if (_calmPeriods < Policy.CalmPeriods || !PresentNodes.All(node => desk.IsFit(node.Node)))
        {
            return;
        }

        foreach (SpaceRecord space in Spaces.Where(space => HasRoomToSplit(space) && desk.State.HandoffIn(space.Space) is null))
        {
            if (space.Map.Shards.All(shard => IsSound(shard, space.Description.Settings.Replicas)) && Choose(space) is { } shard)
            {
                // With the point named, a proposal that commits late is refused, and does not split the shard once more.
                var command = new SplitShard(space.Description.Name, shard.Id, HandoffRules.MiddleOf(shard.Range, space.Map.Kind));
                _proposed = (command, desk.State.LastHandoff, space.Map.Version);
                desk.Propose(command, about: desk.State.LastHandoff.Value);
                return;
            }
        }
    }

    public IEnumerable<ControlWait> Waits() => WaitsForOperator().Concat(WaitsForRoom());

    /// <summary>Names the first shard of each space that is large enough to split, and lacks the disk space.</summary>
    private IEnumerable<ControlWait> WaitsForRoom() =>
        from space in Spaces.Where(HasRoomToSplit)
        where desk.State.HandoffIn(space.Space) is null
        from shard in space.Map.Shards.Where(shard => DataBytesOf(shard) > LimitOf(shard, space).Bytes && NodesWithoutRoom(shard).Any()).Take(1)
        select new ControlWait(
            WaitSubject.Space,
            space.Space.Value,
            $"the automatic split of {desk.State.Groups[shard.Group].Charter.Name}",
            $"its copy needs {BytesOf(shard)} bytes below the disk quota of {string.Join(", ", NodesWithoutRoom(shard))}; add disk space or nodes");

    /// <summary>Names the first shard of each space that has outgrown automatic splits.</summary>
    private IEnumerable<ControlWait> WaitsForOperator() =>
        from space in Spaces.Where(HasRoomToSplit)
        where !WasMerged(space.Map)
        from shard in space.Map.Shards.Where(shard => !CopiesAhead(shard) && DataBytesOf(shard) > Policy.LargestBytes).Take(1)
        select new ControlWait(
            WaitSubject.Space,
            space.Space.Value,
            $"the automatic split of {desk.State.Groups[shard.Group].Charter.Name}",
            $"it has over {Policy.LargestBytes} bytes, so a split would pause its nodes for long; run 'actorphysics split' at a quiet time");

    /// <summary>The ids of shards are used once, so a gap shows that an operator has merged some, and so has chosen their number.</summary>
    private static bool WasMerged(ShardMap map) => map.LastShard.Value > (ulong)map.Shards.Length;

    /// <summary>An absent node counts for as long as it is a member of some shard.</summary>
    private bool IsCalm() =>
        PresentNodes.All(node => desk.Sight.Of(node.Node) is { IsDoubted: false, DeclinesLeaders: false, DeclinedGroups.Count: 0 })
        && desk.State.Groups.Values.All(group => group.Configuration.Members.All(member => desk.IsPresent(member.Node)));

    /// <summary>A handoff has come and gone since the proposal, and the map is as it was.</summary>
    private bool WasGivenUp() => _proposed is { } last
        && desk.State.LastHandoff != last.After
        && !desk.State.Handoffs.ContainsKey(desk.State.LastHandoff)
        && desk.State.Spaces.GetValueOrDefault(last.Command.Space)?.Map.Version == last.Map;

    private bool HasRoomToSplit(SpaceRecord space) =>
        space is { Stage: SpaceStage.Serving, Map.Kind: ShardingKind.Hash } && space.Map.Shards.Length < Policy.MostShards;

    /// <summary>It has all its copies, and its leader has reported it as it is since its last handoff.</summary>
    private bool IsSound(Shard shard, int replicas) =>
        desk.SightOf(shard.Group)?.Report is { IsCommitted: true, Keys: { Divides: true, IsInTransit: false } keys } report
        && keys.Range == shard.Range
        && keys.Outgoing == default
        && report.Configuration.Stage == MembershipStage.Settled
        && report.Configuration.Members.Count(member => member.Role == MemberRole.Voter) >= replicas;

    /// <summary>The largest shard if it is too large, or else the widest if the nodes need more shards. Null if none is to be split.</summary>
    private Shard? Choose(SpaceRecord space)
    {
        ShardMap map = space.Map;

        // One large key would otherwise have its shard halved again and again.
        UInt128 narrowest = 2 * (AllHashPoints / (uint)Policy.MostShards);
        Shard[] candidates = [.. map.Shards.Where(shard => MaySplit(shard, map) && ShardChoice.WidthOf(shard.Range) >= narrowest)];
        if (candidates.Where(shard => DataBytesOf(shard) > LimitOf(shard, space).Bytes).MaxBy(DataBytesOf) is { } largest)
        {
            return largest;
        }

        // Halving gives shards of equal width only at a power of two.
        uint wanted = BitOperations.RoundUpToPowerOf2((uint)PresentNodes.Count(node => node.TakesReplicas));
        ShardId widest = ShardChoice.Widest(map);
        return map.Shards.Length < wanted && !WasMerged(map) ? Array.Find(candidates, shard => shard.Id == widest) : null;
    }

    private bool MaySplit(Shard shard, ShardMap map) =>
        CopiesAhead(shard) ? !NodesWithoutRoom(shard).Any() : BytesOf(shard) <= Policy.LargestBytes && !WasMerged(map);

    /// <summary>A copy that fills a disk stops the node's writes, and cannot be taken back.</summary>
    private IEnumerable<NodeId> NodesWithoutRoom(Shard shard) =>
        NodesOf(shard.Group).Where(node => CopiesAhead(shard) && desk.Sight.Of(node)?.DiskRoomBytes <= BytesOf(shard));

    private bool WaitsForDisk(Handoff handoff) =>
        handoff.Stage == HandoffStage.Freezing && desk.SightOf(handoff.Taker) is { } taker && desk.Sight.Of(taker.Leader)?.DiskRoomBytes == 0;

    private IEnumerable<NodeId> NodesOf(GroupId group) =>
        desk.State.Groups[group].Configuration.Members.Where(member => member.Role != MemberRole.Witness).Select(member => member.Node);

    /// <summary>A state in memory is written whole for each snapshot, so it stays small even if it could split at any size.</summary>
    private ByteSize LimitOf(Shard shard, SpaceRecord space) =>
        CopiesAhead(shard) && space.Description.Settings.Storage == StateStorage.Disk && Policy.SplitCopyingAbove is { } limit
            ? limit
            : Policy.SplitAbove;

    private bool CopiesAhead(Shard shard) => desk.SightOf(shard.Group)?.Report.Keys is { CopiesAhead: true };

    private long BytesOf(Shard shard) => desk.SightOf(shard.Group)?.Report.StateSize.Bytes ?? 0;

    /// <summary>A backlog is no reason for a split, although a split would have to carry it.</summary>
    private long DataBytesOf(Shard shard) => desk.SightOf(shard.Group)?.Report.DataBytes ?? 0;
}
