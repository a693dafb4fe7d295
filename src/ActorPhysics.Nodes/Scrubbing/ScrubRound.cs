using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Nodes.Scrubbing;

/// <summary>Scrubs the node's replicas of entities, and then the journal that they share. Used on the loop.</summary>
/// <param name="clean">By group: the revision at the replica's last scrub. The round keeps it up to date.</param>
/// <param name="patience">After this time, replicas that are stuck no longer hold up the journal and the next round.</param>
internal sealed class ScrubRound(NodeCore node, Dictionary<GroupId, object?> clean, TimeSpan patience)
{
    private readonly SortedDictionary<GroupId, ReplicaScrub> _replicas = [];
    private bool _isAtJournal;
    private IJournalScrub? _journal;

    public MonotonicTime Began { get; } = node.Loop.Now;

    public LogTime BeganAt { get; } = node.Clock.WallTime;

    /// <summary>What the round waits for, or has left undone in the end.</summary>
    public List<string> Obstacles { get; private set; } = [];

    public bool HasLeftReplicas { get; private set; }

    public static bool HoldsEntities(GroupOrigin group) => MachineName.Parse(group.Machine).Name == EntityEnvelope.Name;

    /// <summary>Returns whether the round has ended.</summary>
    /// <param name="keepsDamagedFor">How long the operator may have the files that a repair has set aside.</param>
    public bool Advance(TimeSpan keepsDamagedFor)
    {
        // First, so that a replica that is stuck does not keep those files.
        string? damagedFiles = node.Ports.ScrubDamagedFiles?.Invoke(keepsDamagedFor);
        if (!_isAtJournal)
        {
            Obstacles = [.. AdvanceReplicas()];
            if (Obstacles.Count > 0 && (node.Loop.Now.Since(Began) < patience || IsRewriting()))
            {
                return false;
            }

            _isAtJournal = true;
            HasLeftReplicas = Obstacles.Count > 0;
            _journal = node.Ports.ScrubJournal?.Invoke();
        }

        string? obstacle = _journal?.Advance() ?? damagedFiles;
        if (!HasLeftReplicas)
        {
            Obstacles = obstacle is null ? [] : [obstacle];
        }

        return obstacle is null;
    }

    private bool IsRewriting() =>
        _replicas.Any(each => each.Value.IsRewriting && node.Replicas.ActorOf(each.Key) is { Role: not LineRole.Retired });

    private IEnumerable<string> AdvanceReplicas()
    {
        foreach (GroupOrigin group in node.Origins.All.Where(HoldsEntities).ToArray())
        {
            foreach (string obstacle in new[] { DiscardRetired(group.Id), Advance(group) }.OfType<string>())
            {
                yield return $"group {group.Id.Value}: {obstacle}";
            }
        }
    }

    /// <summary>A replica that has left its group hears of no erasure any more.</summary>
    private string? DiscardRetired(GroupId group)
    {
        if (node.Registry.Of(group).Entries.FirstOrDefault(entry => entry.State == HostingState.Retired) is not { } retired)
        {
            return null;
        }

        if (node.Registry.Of(group).Recovery is not null)
        {
            return $"a retired replica may have writes that a forced recovery lost; to delete it, run 'members {group.Value} discard {node.Id}'";
        }

        node.Replicas.Discard(group, retired.Replica.Replica, static _ => { });
        return "the data of a former replica is being deleted";
    }

    private string? Advance(GroupOrigin group)
    {
        if (node.Replicas.Find(group.Id) is not { } hosted)
        {
            return node.Registry.Of(group.Id).Resident is null ? null : "its replica does not run";
        }

        // A replica whose disk was lost stays in the registry, even if its group has moved on without this node.
        if (hosted.Actor is { NeverBegan: true } or { IsLost: true, Boundaries.Appended.Value: 0 })
        {
            return null;
        }

        if (hosted.Actor is not { Role: not LineRole.Retired } replica)
        {
            return "its replica does not run";
        }

        if (_replicas.GetValueOrDefault(group.Id) is not { } scrub || !scrub.IsOf(replica))
        {
            scrub = new ReplicaScrub(node, replica, clean.GetValueOrDefault(group.Id), IsRewriting);
            _replicas[group.Id] = scrub;
        }

        (bool isRead, string? obstacle) = replica.ReadState(_ => (true, scrub.Advance()));
        if (!isRead)
        {
            _replicas.Remove(group.Id);
            return "its store has failed";
        }

        if (obstacle is null)
        {
            clean[group.Id] = scrub.Revision;
        }

        return obstacle;
    }
}
